package lua

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	glua "github.com/yuin/gopher-lua"

	"github.com/holdfastdb/holdfast/kv/resp"
)

// framing is more than the bytes that RESP puts around a value.
const framing = 32

// replyEncoder converts the result of a script to a reply.
type replyEncoder struct {
	*sandbox
	out    buffer
	client resp.Version
}

func (s *sandbox) encodeReply(v value, client resp.Version) []byte {
	e := replyEncoder{s, s.newBuffer(), client}
	e.value(v, 0)
	return e.out.data
}

// encodeError returns the reply for an error that the script did not catch.
func (s *sandbox) encodeError(raised value, sha string) []byte {
	message, ok := stringField(raised, "err")
	if _, isTable := raised.(*table); isTable && !ok {
		message = "ERR unknown error"
	} else if !ok {
		message = "ERR " + s.describe(raised)
	}
	e := replyEncoder{sandbox: s, out: s.newBuffer()}
	e.line('-', fmt.Sprintf("%s script: %s, on @%s:%d.", cString(message), sha, s.errorSource, s.errorLine))
	return e.out.data
}

// stringField returns a field of v, if v is a table and the field is a string.
func stringField(v value, name string) (string, bool) {
	t, ok := v.(*table)
	if !ok {
		return "", false
	}
	s, ok := t.RawGetString(name).(str)
	return string(s), ok
}

// cString cuts s at its first zero byte, as Redis does wherever it treats a string as text.
func cString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

// room prepares for a value with n bytes of content, and returns the reply so far.
func (e *replyEncoder) room(n int) []byte {
	if len(e.out.data)+n > e.limits.reply {
		e.exceed("the reply of the script exceeded the limit of %d MiB", e.limits.reply>>20)
	}
	e.step(4)
	e.out.grow(n + framing)
	return e.out.data
}

func (e *replyEncoder) line(kind byte, text string) {
	start := len(e.out.data)
	e.out.data = resp.AppendSimple(e.room(len(text)), text)
	e.out.data[start] = kind
}

func (e *replyEncoder) bulk(text string) { e.out.data = resp.AppendBulk(e.room(len(text)), text) }

// scalar appends a type of RESP3 for which RESP2 has a bulk string.
func (e *replyEncoder) scalar(kind byte, text string) {
	if e.client >= resp.V3 {
		e.line(kind, text)
	} else {
		e.bulk(text)
	}
}

func (e *replyEncoder) value(v value, depth int) {
	if depth > MaxDepth {
		e.exceed("the reply of the script contains itself, or is nested more than %d levels deep", MaxDepth)
	}
	switch v := v.(type) {
	case str:
		e.bulk(string(v))
	case number:
		e.out.data = resp.AppendInt(e.room(0), toInt64(float64(v)))
	case boolean:
		e.boolean(bool(v))
	case *table:
		if !e.tagged(v) && !e.collection(v, depth+1) {
			e.array(v, depth+1)
		}
	default:
		e.out.data = e.client.AppendNull(e.room(0))
	}
}

func (e *replyEncoder) boolean(b bool) {
	switch {
	case e.version >= resp.V3 && e.client >= resp.V3:
		e.line('#', strconv.FormatBool(b)[:1])
	case b:
		e.line(':', "1")
	case e.version >= resp.V3:
		e.line(':', "0")
	default:
		e.value(glua.LNil, 0)
	}
}

// tagged appends a table that stands for a single value, such as {ok = "OK"}, if t is one.
func (e *replyEncoder) tagged(t *table) bool {
	verbatim := t.RawGetString("verbatim_string")
	format, hasFormat := stringField(verbatim, "format")
	if text, ok := stringField(t, "err"); ok {
		e.scan(len(text))
		e.line('-', strings.TrimRight(cString(text), "\r\n"))
	} else if text, ok := stringField(t, "ok"); ok {
		e.line('+', cString(text))
	} else if n, ok := t.RawGetString("double").(number); ok {
		e.scalar(',', formatDouble(float64(n)))
	} else if text, ok := stringField(t, "big_number"); ok {
		e.scalar('(', strings.ReplaceAll(strings.ReplaceAll(text, "\r", " "), "\n", " "))
	} else if text, ok := stringField(verbatim, "string"); ok && hasFormat {
		e.verbatim(format, text)
	} else {
		return false
	}
	return true
}

// formatDouble formats a double of a reply, where zero has a sign and NaN has none.
func formatDouble(n float64) string {
	switch {
	case math.IsNaN(n):
		return "nan"
	case n == 0 && math.Signbit(n):
		return "-0"
	}
	return formatForRedis(n)
}

func (e *replyEncoder) verbatim(format, text string) {
	if e.client < resp.V3 {
		e.bulk(text)
		return
	}
	start := len(e.out.data)
	e.bulk((format[:min(len(format), 3)] + "   ")[:3] + ":" + text)
	e.out.data[start] = '='
}

// collection appends {map = ...} or {set = ...}, if t is either.
func (e *replyEncoder) collection(t *table, depth int) bool {
	members, isMap := t.RawGetString("map").(*table)
	if !isMap {
		if members, _ = t.RawGetString("set").(*table); members == nil {
			return false
		}
	}
	n := 0
	e.each(members, func(_, _ value) { n++ })
	switch {
	case isMap:
		e.out.data = e.client.AppendMap(e.room(0), n)
	case e.client >= resp.V3:
		e.line('~', strconv.Itoa(n))
	default:
		e.out.data = resp.AppendArray(e.room(0), n)
	}
	e.each(members, func(key, v value) {
		e.value(key, depth)
		if isMap {
			e.value(v, depth)
		}
	})
	return true
}

// array appends the items of t up to the first nil.
func (e *replyEncoder) array(t *table, depth int) {
	n := 0
	for index(t, n+1) != glua.LNil {
		n++
	}
	e.step(n)
	e.out.data = resp.AppendArray(e.room(0), n)
	for i := range n {
		e.value(index(t, i+1), depth)
	}
}
