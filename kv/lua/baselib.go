package lua

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	glua "github.com/yuin/gopher-lua"
)

// What loadstring costs for each byte of source. The worst case is a row of empty functions.
const (
	loadBytesPerByte = 1500
	loadStepsPerByte = 100
)

func baseLibrary() library {
	return library{
		"assert": baseAssert, "error": baseError, "pcall": basePcall, "xpcall": baseXpcall,
		"getmetatable": baseGetmetatable, "setmetatable": baseSetmetatable, "rawset": baseRawset,
		"next": baseNext, "select": baseSelect, "unpack": baseUnpack, "loadstring": baseLoadstring,
		"tonumber": baseTonumber, "tostring": baseTostring, "collectgarbage": baseCollectgarbage,
		"pairs":    func(f frame) int { return f.push(f.env.RawGetString("next"), f.table(1), glua.LNil) },
		"ipairs":   func(f frame) int { return f.push(f.env.RawGetString(opNextItem), f.table(1), number(0)) },
		"rawget":   func(f frame) int { return f.push(f.table(1).RawGet(f.any(2))) },
		"rawequal": func(f frame) int { return f.push(boolean(f.any(1) == f.any(2))) },
		"type":     func(f frame) int { return f.push(str(f.any(1).Type().String())) },
		"gcinfo":   func(f frame) int { return f.push(number(f.allocated >> 10)) },
	}
}

func baseAssert(f frame) int {
	switch {
	case glua.LVAsBool(f.any(1)):
		return f.count()
	case f.absent(2):
		return f.fail("assertion failed!")
	}
	return f.fail("%s", f.string(2))
}

func baseError(f frame) int {
	if message, ok := f.toString(f.arg(1)); ok {
		if level := f.intOr(2, 1); level > 0 {
			return f.raise(str(f.where(level) + message))
		}
	}
	return f.raise(f.arg(1))
}

func basePcall(f frame) int {
	f.any(1)
	raised := f.protect(f.L, f.count()-1)
	if raised == nil {
		f.L.Insert(glua.LTrue, 1)
		return f.count()
	}
	// Redis 7 raises tables, but its pcall still returns their text, as earlier versions did.
	if message, ok := stringField(raised, "err"); ok {
		raised = str(message)
	}
	return f.push(glua.LFalse, raised)
}

func baseXpcall(f frame) int {
	handler := f.any(2)
	f.L.SetTop(1)
	raised := f.protect(f.L, 0)
	if raised == nil {
		f.L.Insert(glua.LTrue, 1)
		return f.count()
	}
	f.push(handler, raised)
	if f.protect(f.L, 1) != nil {
		return f.push(glua.LFalse, str("error in error handling"))
	}
	return f.push(glua.LFalse, f.arg(1))
}

func baseGetmetatable(f frame) int {
	switch v := f.any(1).(type) {
	case *table, str:
		return f.push(f.L.GetMetatable(v))
	}
	return f.push(glua.LNil)
}

func baseSetmetatable(f frame) int {
	t, meta := f.writable(1), f.arg(2)
	if _, ok := meta.(*table); !ok && (meta != glua.LNil || f.count() < 2) {
		return f.badArgument(2, "nil or table expected")
	}
	if f.metamethod(t, "__metatable") != glua.LNil {
		return f.fail("cannot change a protected metatable")
	}
	t.Metatable = meta
	return f.push(t)
}

func baseRawset(f frame) int {
	t, key, v := f.writable(1), f.any(2), f.any(3)
	f.checkKey(key)
	f.set(t, key, v)
	return f.push(t)
}

func baseNext(f frame) int {
	f.step(4)
	key, v := f.table(1).Next(f.arg(2))
	if key == glua.LNil {
		return f.push(key)
	}
	return f.push(key, v)
}

// nextItem is the iterator of ipairs.
func nextItem(f frame) int {
	i := f.int(2) + 1
	if v := index(f.table(1), i); v != glua.LNil {
		return f.push(number(i), v)
	}
	return 0
}

func baseSelect(f frame) int {
	if s, ok := f.arg(1).(str); ok && strings.HasPrefix(string(s), "#") {
		return f.push(number(f.count() - 1))
	}
	i := f.int(1)
	if i < 0 {
		i += f.count()
	}
	if i < 1 {
		return f.badArgument(1, "index out of range")
	}
	return max(f.count()-i, 0)
}

func baseUnpack(f frame) int {
	t := f.table(1)
	first, last := f.intOr(2, 1), f.intOr(3, f.length(t))
	n := max(last-first+1, 0)
	if n >= maxResults {
		return f.fail("too many results to unpack")
	}
	f.step(n)
	for i := first; i <= last; i++ {
		f.push(index(t, i))
	}
	return n
}

// baseLoadstring compiles source text. The parser knows no bytecode.
func baseLoadstring(f frame) int {
	source := f.string(1)
	name := source
	if !f.absent(2) {
		name = f.string(2)
	}
	f.allocate((min(len(source), MaxSource) + 16) * loadBytesPerByte)
	f.step(len(source) * loadStepsPerByte)
	proto, _, err := compile(source, chunkName(name))
	if err != nil {
		return f.push(glua.LNil, str(err.Error()))
	}
	return f.push(f.L.NewFunctionFromProto(proto))
}

func chunkName(name string) string {
	const longest = 43
	if strings.HasPrefix(name, "=") || strings.HasPrefix(name, "@") {
		return name[1:min(len(name), longest)]
	}
	line, _, _ := strings.Cut(name[:min(len(name), longest)], "\n")
	if line != name {
		line += "..."
	}
	return `[string "` + line + `"]`
}

func baseTonumber(f frame) int {
	base := f.intOr(2, 10)
	if base == 10 {
		if n, ok := f.toNumber(f.any(1)); ok {
			return f.push(number(n))
		}
		return f.push(glua.LNil)
	}
	text := f.string(1)
	if base < 2 || base > 36 {
		return f.badArgument(2, "base out of range")
	}
	f.step(len(text) / 2)
	digits, negative := strings.CutPrefix(strings.Trim(text, spaces), "-")
	if !negative {
		digits = strings.TrimPrefix(digits, "+")
	}
	if base == 16 && len(digits) > 2 && strings.EqualFold(digits[:2], "0x") {
		digits = digits[2:]
	}
	n, err := strconv.ParseUint(digits, base, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return f.push(glua.LNil)
	}
	if negative && err == nil {
		n = -n // C's strtoul wraps around, too.
	}
	return f.push(number(n))
}

func baseTostring(f frame) int {
	v := f.any(1)
	if handler := f.metamethod(v, "__tostring"); handler != glua.LNil {
		return f.push(f.call(handler, v))
	}
	if _, ok := v.(str); ok {
		return f.push(v)
	}
	text := f.describe(v)
	f.allocate(stringCost + len(text))
	return f.push(str(text))
}

// describe is tostring without metamethods.
func (s *sandbox) describe(v value) string {
	if text, ok := s.toString(v); ok {
		return text
	}
	if v == s.null {
		return "userdata: (nil)"
	}
	return v.String()
}

func baseCollectgarbage(f frame) int {
	if f.absent(1) {
		return f.push(number(0))
	}
	switch option := f.string(1); option {
	case "count":
		return f.push(number(f.allocated) / 1024)
	case "step":
		return f.push(glua.LTrue)
	case "collect", "stop", "restart", "setpause", "setstepmul":
		return f.push(number(0))
	default:
		return f.badArgument(1, fmt.Sprintf("invalid option '%s'", option))
	}
}
