package lua

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// spaces are the characters that C's isspace accepts.
const spaces = " \t\n\v\f\r"

// luaDigits is the number of significant digits in Lua's own conversions.
const luaDigits = 14

// parseNumber converts a string as Lua does, which is with C's strtod.
func parseNumber(s string) (float64, bool) {
	s = strings.Trim(cString(s), spaces)
	if strings.EqualFold(s, "-nan") { // which is how tostring writes 0/0
		return math.Copysign(math.NaN(), -1), true
	}
	if strings.Contains(s, "_") {
		return 0, false
	}
	if strings.ContainsAny(s, "xX") && !strings.ContainsAny(s, "pP") {
		s += "p0"
	}
	n, err := strconv.ParseFloat(s, 64)
	return n, err == nil || errors.Is(err, strconv.ErrRange)
}

// formatNumber formats like C's %.*g.
func formatNumber(n float64, digits int) string {
	switch {
	case n != 0 && math.Abs(n) < 1e14 && n == math.Trunc(n) && digits >= luaDigits:
		return strconv.FormatInt(int64(n), 10)
	case isFinite(n):
		return strconv.FormatFloat(n, 'g', digits, 64)
	}
	name := "inf"
	if math.IsNaN(n) {
		name = "nan"
	}
	if math.Signbit(n) {
		return "-" + name
	}
	return name
}

// formatForRedis formats an argument of a command, or a double in a reply, as Redis 7.2 does: with
// the fewest digits that identify the number, and with an exponent only if that saves many zeros.
func formatForRedis(n float64) string {
	switch {
	case !isFinite(n):
		return formatNumber(n, luaDigits)
	case n == math.Trunc(n) && math.Abs(n) <= 1<<62:
		return strconv.FormatInt(int64(n), 10)
	}
	mantissa, suffix, _ := strings.Cut(strconv.FormatFloat(n, 'e', -1, 64), "e")
	exponent, _ := strconv.Atoi(suffix)
	digits := len(strings.Replace(strings.TrimPrefix(mantissa, "-"), ".", "", 1))
	decimals := digits - 1 - exponent
	if decimals <= 0 && decimals > -8 || decimals > 0 && (decimals < 7 || max(exponent, -exponent) < 4) {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	return mantissa + "e" + suffix[:1] + strings.TrimPrefix(suffix[1:], "0")
}

// power is C's pow. With a whole exponent, as in compound interest, math.Pow would round after each
// multiplication, so the product is kept as the sum of two numbers.
func power(x, y float64) float64 {
	rough := math.Pow(x, y)
	if size := math.Abs(rough); y != math.Trunc(y) || math.Abs(y) > 1<<20 || !(size > 1e-280 && size < 1e280) {
		return rough
	}
	multiply := func(a, b [2]float64) [2]float64 {
		high := float64(a[0] * b[0])
		low := math.FMA(a[0], b[0], -high) + a[0]*b[1] + a[1]*b[0]
		sum := high + low
		return [2]float64{sum, low - (sum - high)}
	}
	product, square := [2]float64{1}, [2]float64{x}
	for n := int(math.Abs(y)); n > 0; n, square = n/2, multiply(square, square) {
		if n%2 == 1 {
			product = multiply(product, square)
		}
	}
	if y >= 0 {
		return product[0]
	}
	inverse := 1 / product[0]
	return inverse + inverse*(math.FMA(-inverse, product[0], 1)-inverse*product[1])
}

func isFinite(n float64) bool { return !math.IsNaN(n) && !math.IsInf(n, 0) }

// toInt64 truncates a number. What does not fit becomes the smallest integer, as in Redis on amd64.
func toInt64(n float64) int64 {
	if n >= -(1<<63) && n < 1<<63 {
		return int64(n)
	}
	return math.MinInt64
}

// toUint64 returns the bits of a number that is either a signed or an unsigned integer.
func toUint64(n float64) uint64 {
	if n >= 1<<63 && n < 1<<64 {
		return uint64(n)
	}
	return uint64(toInt64(n))
}

// toNumber converts a number or a numeric string.
func (s *sandbox) toNumber(v value) (float64, bool) {
	switch v := v.(type) {
	case number:
		return float64(v), true
	case str:
		s.step(4 + len(v)/2)
		return parseNumber(string(v))
	}
	return 0, false
}

// toString converts a string or a number.
func (s *sandbox) toString(v value) (string, bool) {
	switch v := v.(type) {
	case str:
		return string(v), true
	case number:
		s.step(4)
		return formatNumber(float64(v), luaDigits), true
	}
	return "", false
}
