package style

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/internal/plural"
)

// Format is the form of the output.
type Format string

// The forms of the output.
const (
	// Text is for people.
	Text Format = "text"
	// JSON is one object for a command.
	JSON Format = "json"
	// Raw is the value alone, byte for byte, without a newline.
	Raw Format = "raw"
)

// Set implements pflag.Value.
func (f *Format) Set(text string) error {
	switch Format(text) {
	case Text, JSON, Raw:
		*f = Format(text)
		return nil
	}
	return fmt.Errorf("%q is not one of text, json, raw", text)
}

// String implements pflag.Value.
func (f *Format) String() string { return string(*f) }

// Type implements pflag.Value.
func (f *Format) Type() string { return "text|json|raw" }

// Blob is a key or a value in JSON: a string if it is valid UTF-8, else {"base64":"..."}.
type Blob []byte

// MarshalJSON implements json.Marshaler.
func (b Blob) MarshalJSON() ([]byte, error) {
	if utf8.Valid(b) {
		return Marshal(string(b))
	}
	return json.Marshal(struct {
		Base64 []byte `json:"base64"`
	}{b})
}

// UnmarshalJSON implements json.Unmarshaler. It rejects strings that are not valid Unicode, such as
// unpaired surrogates, which Go would silently replace.
func (b *Blob) UnmarshalJSON(data []byte) error {
	if len(data) > 0 && data[0] == '{' {
		var binary struct {
			Base64 *[]byte `json:"base64"`
		}
		if err := json.Unmarshal(data, &binary); err != nil || binary.Base64 == nil {
			return errors.New(`binary data must be {"base64":"..."}`)
		}
		*b = *binary.Base64
		return nil
	}
	var text *string
	if err := json.Unmarshal(data, &text); err != nil || text == nil {
		return errors.New(`not a string or {"base64":"..."}`)
	}
	const replacement = "\uFFFD"
	if strings.Contains(*text, replacement) && !bytes.Contains(data, []byte(replacement)) && !bytes.Contains(bytes.ToUpper(data), []byte(`\UFFFD`)) {
		return errors.New(`the string is not valid text: write binary data as {"base64":"..."}`)
	}
	*b = Blob(*text)
	return nil
}

// Marshal is json.Marshal without HTML escaping.
func Marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// PrintJSON writes one value as indented JSON.
func PrintJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// Duration writes a duration with three significant digits: 147µs, 1.62ms, 2.03s.
func Duration(d time.Duration) string {
	for _, unit := range []struct {
		size time.Duration
		name string
	}{{time.Second, "s"}, {time.Millisecond, "ms"}, {time.Microsecond, "µs"}} {
		if d >= unit.size {
			return significant(float64(d)/float64(unit.size)) + unit.name
		}
	}
	return strconv.FormatInt(int64(d), 10) + "ns"
}

func significant(v float64) string {
	digits := 2
	switch {
	case v >= 99.95:
		digits = 0
	case v >= 9.995:
		digits = 1
	}
	return strconv.FormatFloat(v, 'f', digits, 64)
}

// Size writes a number of bytes: 1.5 MiB.
func Size[N int64 | uint64](n N) string {
	if n < 1<<10 {
		return fmt.Sprintf("%d B", n)
	}
	value, unit := float64(n), ""
	for _, unit = range []string{"KiB", "MiB", "GiB", "TiB"} {
		value /= 1 << 10
		if value < 1000 {
			break
		}
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}

// sizeSyntax matches a number, the letter of a unit, and the "i" of a binary unit.
var sizeSyntax = regexp.MustCompile(`^\+?(\d+|\d*\.\d+) *(?:([kmgt])(i?))?b?$`)

// ParseSize reads a number of bytes, such as 4096, 1.5MiB, 8GB or 2Gi. As in Kubernetes, units with
// an "i" are powers of 1,024, and the others of 1,000.
func ParseSize(text string) (int64, error) {
	parts := sizeSyntax.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if parts == nil {
		return 0, errors.New("not a size such as 512MiB, 1.5GiB, 8GB or 2Gi")
	}
	number, unit, binary := parts[1], parts[2], parts[3] != ""
	size, ok := new(big.Rat).SetString(number)
	if !ok || unit == "" && !size.IsInt() {
		return 0, fmt.Errorf("%s is not a whole number of bytes: add a unit such as MiB", number)
	}
	base := big.NewRat(1000, 1)
	if binary {
		base = big.NewRat(1024, 1)
	}
	if unit != "" {
		for range strings.Index("kmgt", unit) + 1 {
			size.Mul(size, base)
		}
	}
	whole := new(big.Int).Quo(size.Num(), size.Denom())
	// Zero turns most limits off, so no other size may be rounded to it.
	if !whole.IsInt64() || whole.Sign() != size.Sign() {
		return 0, fmt.Errorf("%s is out of range", number)
	}
	return whole.Int64(), nil
}

// Count writes a number with thousands separated: 45,210.
func Count(n int64) string {
	text := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, text = "-", text[1:]
	}
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return sign + text
}

// CountOf is like plural.Of, but separates the thousands: "45,210 keys".
func CountOf[N int | uint64](n N, noun string) string {
	return Count(int64(n)) + " " + plural.Form(int(n), noun, noun+"s")
}

// Result prints the result of a command in the given format: text, the raw value, or object as
// JSON.
func (s *Streams) Result(format Format, text string, raw, object any) error {
	switch format {
	case JSON:
		return PrintJSON(s.Out, object)
	case Raw:
		text = fmt.Sprint(raw)
	}
	_, err := fmt.Fprintln(s.Out, text)
	return err
}
