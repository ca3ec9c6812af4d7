package lua

import (
	"bytes"
	"errors"
	"strconv"

	glua "github.com/yuin/gopher-lua"
)

var errMalformedReply = errors.New("a command that the script called returned a malformed reply")

// replyDecoder converts the reply of a command to a Lua value.
type replyDecoder struct {
	*sandbox
	rest []byte
}

func (d *replyDecoder) expect(condition bool) {
	if !condition {
		d.abort(errMalformedReply)
	}
}

func (d *replyDecoder) integer(digits []byte) int64 {
	n, err := strconv.ParseInt(string(digits), 10, 64)
	d.expect(err == nil)
	return n
}

func (d *replyDecoder) text(data []byte) value {
	d.allocate(stringCost + len(data))
	return str(data)
}

func (d *replyDecoder) value(depth int) value {
	line, rest, ok := bytes.Cut(d.rest, []byte("\r\n"))
	d.expect(ok && len(line) > 0 && depth < MaxDepth)
	kind, line := line[0], line[1:]
	d.rest = rest
	switch kind {
	case '+':
		return d.record("ok", d.text(line))
	case '-':
		return d.record("err", d.text(line))
	case ':':
		return number(d.integer(line))
	case '_':
		return glua.LNil
	case '#':
		return boolean(string(line) == "t")
	case ',':
		n, ok := parseNumber(string(line))
		d.expect(ok)
		return d.record("double", number(n))
	case '(':
		return d.record("big_number", d.text(line))
	}
	size := d.integer(line)
	if size < 0 {
		return glua.LFalse
	}
	d.expect(size <= int64(len(d.rest)))
	if kind == '$' || kind == '=' {
		return d.bulk(kind, int(size))
	}
	return d.aggregate(kind, int(size), depth+1)
}

func (d *replyDecoder) bulk(kind byte, size int) value {
	d.expect(size+2 <= len(d.rest))
	data := d.rest[:size]
	d.rest = d.rest[size+2:]
	if kind == '$' {
		return d.text(data)
	}
	format, text, ok := bytes.Cut(data, []byte(":"))
	d.expect(ok)
	t := d.record("format", d.text(format))
	d.set(t, str("string"), d.text(text))
	return d.record("verbatim_string", t)
}

func (d *replyDecoder) aggregate(kind byte, size, depth int) value {
	if kind == '*' {
		t := d.newTable(size, 0)
		for i := range size {
			d.setIndex(t, i+1, d.value(depth))
		}
		return t
	}
	d.expect(kind == '%' || kind == '~')
	t := d.newTable(0, 0)
	for range size {
		key, v := d.value(depth), value(glua.LTrue)
		d.expect(key != glua.LNil)
		if kind == '%' {
			v = d.value(depth)
		}
		d.set(t, key, v)
	}
	if kind == '%' {
		return d.record("map", t)
	}
	return d.record("set", t)
}
