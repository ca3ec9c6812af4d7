package keydialog

import (
	"context"
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file draws Lua expressions together with their values, which Go's libraries compute.

// expression is Lua source code with its value.
type expression[T any] struct {
	source string
	value  T
}

func (e expression[T]) String() string { return e.source }

// computed returns an expression that has exactly one result.
func computed[T any](value T, format string, args ...any) expression[T] {
	return expression[T]{"(" + fmt.Sprintf(format, args...) + ")", value}
}

type (
	luaText   = expression[string]
	luaNumber = expression[float64]
)

// compute sends scripts that use the language and its libraries, but no keys.
func (d *Dialog) compute(ctx context.Context) {
	const scripts, depth = 25, 3
	d.withRedis(ctx, func(s *socket) {
		for range scripts {
			e := luaGenerator{d.Session}.text(depth)
			reply := inAnyReply(d.Session, e)
			cmd := command{"EVAL", "return " + reply.source, "0"}
			if _, err := s.conn.Write(AppendCommand(nil, cmd...)); err != nil {
				d.lose("sending a script", err)
			}
			if got := s.receive(ctx, cmd); !matches(got, reply.value) {
				d.Violate("redis/lua", "the script %q returned %s in place of %s", cmd[1], show(got), show(reply.value))
			}
		}
	})
}

// inAnyReply returns a text within one of the types of replies, as a client of RESP2 receives it.
func inAnyReply(s *dialog.Session, e luaText) expression[any] {
	text := []byte(e.value)
	return dialog.Pick(s,
		computed[any](text, "%v", e), computed[any](text, "%v", e),
		computed[any](text, "{verbatim_string = {format = 'txt', string = %v}}", e),
		computed[any]([]any{text}, "{set = {[%v] = true}}", e),
		computed[any]([]any{text, []byte("1.5")}, "{map = {[%v] = {double = 1.5}}}", e),
		computed[any]([]any{text, int64(1), nil, int64(-2), "OK", []byte("12")}, "{%v, true, false, -2.9, redis.status_reply('OK'), {big_number = '12'}, nil, 0}", e),
	)
}

type luaGenerator struct{ *dialog.Session }

func literal(value string) luaText {
	var source strings.Builder
	for _, b := range []byte(value) {
		fmt.Fprintf(&source, `\%03d`, b)
	}
	return computed(value, `"%s"`, &source)
}

// detours return their argument, which is a string or a number, by way of some feature.
var detours = []string{
	"select(-1, nil, %s)",
	"select(2, pcall(function(v) error({v}) end, %s))[1]",
	"select(2, xpcall(function() error({}) end, function() return %s end))",
	"coroutine.wrap(function(...) coroutine.yield(...) end)(%s)",
	"select(2, coroutine.resume(coroutine.create(function(v) return v end), %s))",
	"setmetatable({}, {__index = {k = %s}}).k",
	"setmetatable({}, {__call = function(_, v) return v end})(%s)",
	"setmetatable({%s}, {__concat = function(t) return rawget(t, 1) end}) .. 'x'",
	"(function(v) local a, t = 0, {}; t.x, a = a, v; a, t[1] = t.x, a; return t[1] end)(%s)",
	"(function(v) local up; (function() up = v end)(); return up end)(%s)",
	"(function(v) local t = {}; setmetatable({}, {__newindex = t})[v] = 1; return next(t) end)(%s)",
	"(function(...) for k, v in pairs({[2.5] = ..., nil}) do return v end end)(%s)",
	"(function(...) local t = {0, ...}; for i = #t, 1, -1 do return unpack(t, i, i) end end)(1, %s)",
	"(function(v) v = select(2, nil, v); v = ({v})[1]; return v end)(%s)",
	"cmsgpack.unpack(cmsgpack.pack({k = {true, %s}})).k[2]",
	"select(3, cmsgpack.unpack(cmsgpack.pack(false, {}, %s)))",
}

// maxText keeps texts short enough for balanced.
const maxText = 24

func (g luaGenerator) text(depth int) luaText {
	if depth == 0 {
		var value string
		for range g.Rand.IntN(7) {
			value += dialog.Pick(g.Session, "a", "a", "b", "B", "1", "20", " ", "(", ")", "(a)", "%", ".", "/", `"`, `\`, "\n", "\r", "\x01")
		}
		return literal(value)
	}
	e := g.textOf(g.text(depth-1), depth-1)
	if len(e.value) > maxText {
		return computed(e.value[:maxText], "%v:sub(1, %d)", e, maxText)
	}
	return e
}

// textOf applies an operation to a text. Its other arguments have the given depth.
func (g luaGenerator) textOf(a luaText, depth int) luaText {
	b := g.text(depth / 2)
	n := g.number(depth)
	i := g.Rand.IntN(13) - 6
	j := g.Rand.IntN(13) - 6
	position := func(i int) int { return max(i+(len(a.value)+1)*int(count(i < 0)), 0) }
	from := max(position(i), 1)
	to := min(position(j), len(a.value))
	reversed := []byte(a.value)
	slices.Reverse(reversed)
	document, _ := json.MarshalIndent(map[string]any{"k": []any{nil, false, n.value, a.value}}, "", " ") // All of it can be encoded.
	switch g.Rand.IntN(6) {
	case 0:
		return g.matchIn(a)
	case 1:
		return g.formatted(a, n)
	case 2:
		return dialog.Pick(g.Session, g.list(a, b), g.packed(n), computed(a.value, dialog.Pick(g.Session, detours...), a))
	}
	return dialog.Pick(g.Session,
		computed(a.value+b.value, "%v .. %v", a, b),
		computed(fmt.Sprintf("%.14g%s", n.value, a.value), "%v .. %v", n, a),
		computed(fmt.Sprintf("%.14g", n.value), "tostring%v", n),
		computed(strings.ToUpper(a.value), "%v:upper()", a),
		computed(strings.ToLower(a.value), "string.lower%v", a),
		computed(string(reversed), "%v:reverse()", a),
		computed(strings.Repeat(a.value, max(i, 0)), "%v:rep(%d)", a, i),
		computed(a.value[min(from-1, to):to], "%v:sub(%d, %d)", a, i, j),
		computed(a.value[min(from-1, to):to], "string.char(%v:byte(%d, %d))", a, i, j),
		computed(fmt.Sprint(a.value < b.value), "tostring(%v < %v)", a, b),
		computed(fmt.Sprintf("%x", sha1.Sum([]byte(a.value))), "redis.sha1hex(%v)", a),
		computed(a.value, "loadstring('return ' .. string.format('%%q', %v))()", a),
		computed(a.value, "cjson.decode%v.k[4]", literal(string(document))),
		computed(fmt.Sprintf("%.14g", n.value), "tostring(cjson.decode%v.k[3])", literal(string(document))),
		computed(a.value, "cjson.decode(cjson.encode({[%v] = {cjson.null, %v}}))[%v][2]", b, a, b),
		computed(fmt.Sprintf(`{"k":[%.14g,true,{}]}`, n.value), "cjson.encode({k = {%v, true, {}}})", n),
		computed(a.value, "struct.unpack('s', struct.pack('s', %v))", a),
		computed(a.value, "redis.call('echo', %v)", a),
		computed(strconv.FormatFloat(whole(n).value, 'f', -1, 64), "redis.call('echo', %v)", whole(n)),
	)
}

func (g luaGenerator) formatted(a luaText, n luaNumber) luaText {
	width := dialog.Pick(g.Session, "", "1", "8", "-8")
	flags := dialog.Pick(g.Session, "", "+", "0", " ")
	precision := fmt.Sprint(".", g.Rand.IntN(5))
	asText := "%" + width + dialog.Pick(g.Session, "", precision) + "s"
	asInteger := "%" + flags + width + "d"
	asFloat := "%" + flags + width + precision + dialog.Pick(g.Session, "f", "e", "g", "E", "G")
	asUnsigned := "%" + width + dialog.Pick(g.Session, "x", "X", "o")
	return dialog.Pick(g.Session,
		computed(fmt.Sprintf(asText+"%%", a.value), "string.format('%s%%%%', %v)", asText, a),
		computed(fmt.Sprintf(asInteger, int64(n.value)), "string.format('%s', %v)", asInteger, n),
		computed(fmt.Sprintf(asFloat, n.value), "string.format('%s', %v)", asFloat, n),
		computed(fmt.Sprintf(asUnsigned, int64(math.Abs(n.value))), "string.format('%s', math.abs%v)", asUnsigned, n),
	)
}

// list changes a table, and joins its elements.
func (g luaGenerator) list(a, b luaText) luaText {
	values := []string{a.value, "m"}
	source := fmt.Sprintf("local t = {%v, 'm'}", a)
	for range g.Rand.IntN(6) {
		at := g.Rand.IntN(len(values) + 1)
		added := g.text(0)
		switch kind := g.Rand.IntN(5); {
		case kind == 0 && at < len(values):
			values = slices.Delete(values, at, at+1)
			source = fmt.Sprintf("%s; table.remove(t, %d)", source, at+1)
		case kind == 1:
			values = append(values, added.value)
			source = fmt.Sprintf("%s; t[#t + 1] = %v", source, added)
		case kind == 2:
			slices.Sort(values)
			source += "; table.sort(t)"
		case kind == 3:
			slices.SortFunc(values, func(x, y string) int { return strings.Compare(y, x) })
			source += "; table.sort(t, function(x, y) return x > y end)"
		default:
			values = slices.Insert(values, at, added.value)
			source = fmt.Sprintf("%s; table.insert(t, %d, %v)", source, at+1, added)
		}
	}
	return computed(strings.Join(values, b.value), "(function() %s; return table.concat(t, %v) end)()", source, b)
}

// packed returns the hexadecimal form of what struct.pack makes of a number.
func (g luaGenerator) packed(n luaNumber) luaText {
	size := dialog.Pick(g.Session, 1, 2, 4, 8)
	format := fmt.Sprint("i", size)
	data := binary.LittleEndian.AppendUint64(nil, uint64(int64(whole(n).value)))[:size]
	if g.OneIn(3) {
		format = "d"
		data = binary.LittleEndian.AppendUint64(nil, math.Float64bits(whole(n).value))
	}
	order := dialog.Pick(g.Session, "<", ">")
	if order == ">" {
		slices.Reverse(data)
	}
	return computed(hex.EncodeToString(data), "struct.pack('%s%s', %v):gsub('.', function(c) return bit.tohex(c:byte(), 2) end)", order, format, whole(n))
}

func whole(n luaNumber) luaNumber { return computed(math.Floor(n.value), "math.floor%v", n) }

func (g luaGenerator) number(depth int) luaNumber {
	value := dialog.Pick(g.Session, 0, 1, -1, 2, 3, 7, 0.5, -2.25, 0.1, 31, -32, 127, 128, -129, 255, 256, 1000, 65536, 1<<31, -1<<31, 1e10)
	plain := computed(value, "%v", value)
	if depth == 0 {
		return plain
	}
	e := g.numberOf(g.number(depth-1), g.number(depth-1), g.text(depth-1))
	if e.value == 0 { // Lua has a negative zero too.
		return computed(0.0, "math.abs%v", e)
	}
	if isModerate := math.Abs(e.value) >= 1e-4 && math.Abs(e.value) < 1e13; !isModerate {
		return plain
	}
	return e
}

func (g luaGenerator) numberOf(a, b luaNumber, t luaText) luaNumber {
	x := a.value
	y := b.value
	i := whole(a)
	j := whole(b)
	u := uint32(int64(i.value))
	v := uint32(int64(j.value))
	power := g.Rand.IntN(12)
	signed := func(word uint32) float64 { return float64(int32(word)) }
	return dialog.Pick(g.Session,
		computed(x+y, "%v + %v", a, b), computed(x-y, "%v - %v", a, b), computed(x*y, "%v * %v", a, b), computed(x/y, "%v / %v", a, b),
		computed(-x, "-%v", a), i, computed(math.Ceil(x), "math.ceil%v", a), computed(math.Trunc(x), "math.modf%v", a),
		computed(max(x, y), "math.max(%v, %v)", a, b), computed(min(x, y), "math.min(%v, %v)", a, b),
		computed(math.Mod(x, y), "math.fmod(%v, %v)", a, b), computed(math.Sqrt(x), "math.sqrt%v", a),
		computed(i.value-float64(math.Floor(i.value/j.value)*j.value), "%v %% %v", i, j),
		computed(math.Ldexp(x, power), "math.ldexp(%v, %d)", a, power), computed(float64(power), "math.log10(10 ^ %d)", power),
		computed(signed(u&v), "bit.band(%v, %v)", i, j), computed(signed(u|v), "bit.bor(%v, %v)", i, j),
		computed(signed(u^v), "bit.bxor(%v, %v)", i, j), computed(signed(^u), "bit.bnot%v", i),
		computed(signed(u<<(v%32)), "bit.lshift(%v, %v)", i, j), computed(signed(u>>(v%32)), "bit.rshift(%v, %v)", i, j),
		computed(float64(int32(u)>>(v%32)), "bit.arshift(%v, %v)", i, j), computed(signed(bits.ReverseBytes32(u)), "bit.bswap%v", i),
		computed(signed(bits.RotateLeft32(u, power)), "bit.rol(%v, %d)", i, power),
		computed(x, "tonumber' %v '", x), computed(float64(u), "tonumber('%s', %d)", strconv.FormatUint(uint64(u), 2+3*power), 2+3*power),
		computed(x, dialog.Pick(g.Session, detours...), a), computed(x, dialog.Pick(g.Session, detours...), a),
		computed(i.value, "struct.unpack('>i8', struct.pack('>i8', %v))", i),
		computed(float64(len(t.value)), "#%v", t), computed(float64(strings.Index(t.value, "(a")+1), "%v:find('(a', 1, true) or 0", t),
	)
}
