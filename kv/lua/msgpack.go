package lua

import (
	"math"

	glua "github.com/yuin/gopher-lua"
)

// msgpackDepth is the nesting beyond which cmsgpack packs nil in place of a table.
const msgpackDepth = 16

// The type bytes of MessagePack. The types of one family are consecutive, and each has a value or a
// length that is twice as wide as that of the previous type.
const (
	packFixMap      = 0x80
	packFixArray    = 0x90
	packFixString   = 0xa0
	packNil         = 0xc0
	packFalse       = 0xc2
	packTrue        = 0xc3
	packFloat32     = 0xca
	packFloat64     = 0xcb
	packUint8       = 0xcc
	packInt8        = 0xd0
	packString8     = 0xd9
	packArray16     = 0xdc
	packMap16       = 0xde
	packFixNegative = 0xe0
)

func msgpackLibrary() library {
	return library{
		"pack":         msgpackPack,
		"unpack":       func(f frame) int { return msgpackUnpack(f, 0, 0) },
		"unpack_one":   func(f frame) int { return msgpackUnpack(f, 1, f.intOr(2, 0)) },
		"unpack_limit": func(f frame) int { return msgpackUnpack(f, f.int(2), f.intOr(3, 0)) },
	}
}

type packer struct {
	*sandbox
	out buffer
}

func msgpackPack(f frame) int {
	if f.count() == 0 {
		return f.badArgument(0, "MessagePack pack needs input.")
	}
	p := packer{f.sandbox, f.newBuffer()}
	for i := range f.count() {
		p.value(f.arg(i+1), 0)
	}
	return f.push(p.out.value())
}

func (p *packer) typed(kind byte, n uint64, size int) {
	p.out.addByte(kind)
	addInteger(&p.out, n, size, bigEndian)
}

// unsigned packs n in the smallest type of a family whose first type has the given size.
func (p *packer) unsigned(kind byte, size int, n uint64) {
	for size < 8 && n>>(8*size) != 0 {
		kind, size = kind+1, 2*size
	}
	p.typed(kind, n, size)
}

// header packs a length, inside the type byte if it is less than fixLimit.
func (p *packer) header(n, fixLimit int, fix, family byte, size int) {
	if n < fixLimit {
		p.out.addByte(fix | byte(n))
	} else {
		p.unsigned(family, size, uint64(n))
	}
}

func (p *packer) value(v value, depth int) {
	p.step(2)
	switch v := v.(type) {
	case str:
		p.header(len(v), 32, packFixString, packString8, 1)
		p.out.add(string(v))
	case number:
		p.number(float64(v))
	case boolean:
		if v {
			p.out.addByte(packTrue)
		} else {
			p.out.addByte(packFalse)
		}
	case *table:
		p.table(v, depth)
	default:
		p.out.addByte(packNil)
	}
}

func (p *packer) number(x float64) {
	switch n := toInt64(x); {
	case float64(n) != x && float64(float32(x)) == x:
		p.typed(packFloat32, uint64(math.Float32bits(float32(x))), 4)
	case float64(n) != x:
		p.typed(packFloat64, math.Float64bits(x), 8)
	case -32 <= n && n < 128:
		p.out.addByte(byte(n))
	case n > 0:
		p.unsigned(packUint8, 1, uint64(n))
	default:
		kind, size := byte(packInt8), 1
		for signExtend(uint64(n), size) != n {
			kind, size = kind+1, 2*size
		}
		p.typed(kind, uint64(n), size)
	}
}

func (p *packer) table(t *table, depth int) {
	if depth == msgpackDepth {
		p.out.addByte(packNil)
		return
	}
	keys, largest, onlyIndexes := p.countKeys(t)
	if onlyIndexes && keys == largest {
		p.header(keys, 16, packFixArray, packArray16, 2)
		for i := range keys {
			p.value(index(t, i+1), depth+1)
		}
		return
	}
	p.header(keys, 16, packFixMap, packMap16, 2)
	p.each(t, func(key, v value) {
		p.value(key, depth+1)
		p.value(v, depth+1)
	})
}

type unpacker struct {
	frame
	rest string
}

// msgpackUnpack pushes all values if both limit and offset are 0. Otherwise it pushes the offset
// of the rest, which is -1 at the end, and at most limit values.
func msgpackUnpack(f frame, limit, offset int) int {
	data := f.string(1)
	if offset < 0 || limit < 0 {
		return f.fail("Invalid request to unpack with offset of %d and limit of %d.", offset, len(data))
	} else if offset > len(data) {
		return f.fail("Start offset %d greater than input length %d.", offset, len(data))
	}
	all := limit == 0 && offset == 0
	f.L.SetTop(0)
	u := unpacker{f, data[offset:]}
	for u.rest != "" && (all || f.count() < limit) {
		if f.count() == maxResults {
			return f.fail("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)")
		}
		f.push(u.value(0))
	}
	if !all {
		next := number(len(data) - len(u.rest))
		if u.rest == "" {
			next = -1
		}
		f.L.Insert(next, 1)
	}
	return f.count()
}

func (u *unpacker) take(n uint64) string {
	if n > uint64(len(u.rest)) {
		u.fail("Missing bytes in input.")
	}
	data := u.rest[:n]
	u.rest = u.rest[n:]
	return data
}

func (u *unpacker) unsigned(size int) uint64 { return readInteger(u.take(uint64(size)), bigEndian) }

func (u *unpacker) value(depth int) value {
	u.step(2)
	if depth > MaxDepth {
		u.fail("stack overflow (MessagePack data is nested too deeply)")
	}
	kind := u.take(1)[0]
	in := func(first, n byte) bool { return kind-first < n }
	switch {
	case kind < packFixMap || kind >= packFixNegative:
		return number(int8(kind))
	case in(packFixMap, 16):
		return u.pairs(uint64(kind-packFixMap), depth+1)
	case in(packFixArray, 16):
		return u.items(uint64(kind-packFixArray), depth+1)
	case in(packFixString, 32):
		return str(u.take(uint64(kind - packFixString)))
	case kind == packNil:
		return glua.LNil
	case in(packFalse, 2):
		return boolean(kind == packTrue)
	case kind == packFloat32:
		return number(math.Float32frombits(uint32(u.unsigned(4))))
	case kind == packFloat64:
		return number(math.Float64frombits(u.unsigned(8)))
	case in(packUint8, 4):
		return number(u.unsigned(1 << (kind - packUint8)))
	case in(packInt8, 4):
		size := 1 << (kind - packInt8)
		return number(signExtend(u.unsigned(size), size))
	case in(packString8, 3):
		return str(u.take(u.unsigned(1 << (kind - packString8))))
	case in(packArray16, 2):
		return u.items(u.unsigned(2<<(kind-packArray16)), depth+1)
	case in(packMap16, 2):
		return u.pairs(u.unsigned(2<<(kind-packMap16)), depth+1)
	}
	u.fail("Bad data format in input.")
	return nil
}

func (u *unpacker) items(n uint64, depth int) value {
	t := u.newTable(0, 0)
	for i := range n {
		u.setIndex(t, int(i)+1, u.value(depth))
	}
	return t
}

func (u *unpacker) pairs(n uint64, depth int) value {
	t := u.newTable(0, 0)
	for range n {
		key, v := u.value(depth), u.value(depth)
		u.checkKey(key)
		u.set(t, key, v)
	}
	return t
}
