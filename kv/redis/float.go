package redis

import (
	"math/big"
	"regexp"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client"
)

// Redis computes INCRBYFLOAT with C's long double. These constants describe that type on x86-64.
const (
	floatPrecision = 64
	// minFloatExp and maxFloatExp bound the exponent as big.Float.MantExp returns it.
	minFloatExp, maxFloatExp = -16445, 16384
	// maxFloatLength is the length of the longest number that Redis parses.
	maxFloatLength = 5<<10 - 1
	// floatDecimals is the number of decimal places to which Redis rounds a sum.
	floatDecimals = 17
)

// These are the notations that C's strtold accepts, except for NaN.
var (
	finiteFloat   = regexp.MustCompile(`^[+-]?((\d+\.?\d*|\.\d+)([eE][+-]?\d+)?|0[xX]([[:xdigit:]]+\.?[[:xdigit:]]*|\.[[:xdigit:]]+)([pP][+-]?\d+)?)$`)
	infiniteFloat = regexp.MustCompile(`^[+-]?(?i:inf|infinity)$`)
)

func init() { register(map[string]*command{"incrbyfloat": writes(3, 1, 1, planIncrByFloat)}) }

// parseFloat returns nil if text is not a number within the range of a long double.
func parseFloat(text []byte) *big.Float {
	switch {
	case len(text) > maxFloatLength:
		return nil
	case infiniteFloat.Match(text):
		return new(big.Float).SetInf(text[0] == '-')
	case !finiteFloat.Match(text):
		return nil
	}
	f, _, err := big.ParseFloat(string(text), 0, floatPrecision, big.ToNearestEven)
	if err != nil || f.IsInf() || f.MantExp(nil) > maxFloatExp || f.MantExp(nil) < minFloatExp {
		return nil
	}
	return f
}

// addFloats returns the sum of two numbers as Redis formats it, or the error reply.
func addFloats(a, b []byte) (sum, errText string) {
	const errNotFinite = "ERR increment would produce NaN or Infinity"
	x, y := parseFloat(a), parseFloat(b)
	switch {
	case x == nil || y == nil:
		return "", "ERR value is not a valid float"
	case x.IsInf() || y.IsInf():
		return "", errNotFinite
	case x.Add(x, y).MantExp(nil) > maxFloatExp:
		return "", errNotFinite
	}
	if sum = strings.TrimSuffix(strings.TrimRight(x.Text('f', floatDecimals), "0"), "."); sum == "-0" {
		sum = "0"
	}
	return sum, ""
}

func planIncrByFloat(a [][]byte) (*plan, string) {
	key, delta := a[1], a[2]
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		old, err := tx.Get(key)
		if err != nil {
			return err
		}
		if old == nil {
			old = []byte("0")
		}
		sum, errText := addFloats(old, delta)
		if errText != "" {
			r.fail(errText)
			return nil
		}
		tx.PutKeepTTL(key, []byte(sum))
		r.bulk([]byte(sum))
		return nil
	}}, ""
}
