package lua

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// spaces are the characters that C's isspace accepts.
const spaces = " \t\n\v\f\r"

// The significant digits of a number in Lua's own conversions, and in those of Redis.
const (
	luaDigits   = 14
	redisDigits = 17
)

// parseNumber converts a string as Lua does, which is with C's strtod.
func parseNumber(s string) (float64, bool) {
	s = strings.Trim(s, spaces)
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
