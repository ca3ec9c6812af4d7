package lua

import (
	"fmt"
	"math"
	"strings"
)

type byteOrder bool

const (
	littleEndian byteOrder = false
	bigEndian    byteOrder = true
)

// shift returns the position in bits of byte i of an integer with the given size.
func (o byteOrder) shift(i, size int) int {
	if o == bigEndian {
		return 8 * (size - 1 - i)
	}
	return 8 * i
}

func addInteger(out *buffer, n uint64, size int, order byteOrder) {
	for i := range size {
		out.addByte(byte(n >> order.shift(i, size)))
	}
}

func readInteger(data string, order byteOrder) (n uint64) {
	for i := range len(data) {
		n |= uint64(data[i]) << order.shift(i, len(data))
	}
	return n
}

func signExtend(n uint64, size int) int64 {
	unused := max(64-8*size, 0)
	return int64(n<<unused) >> unused
}

func structLibrary() library {
	return library{"pack": structPack, "unpack": structUnpack, "size": structSize}
}

// structSizes has the default size of each field type of the struct library, as on amd64.
var structSizes = map[byte]int{
	'b': 1, 'B': 1, 'h': 2, 'H': 2, 'i': 4, 'I': 4, 'l': 8, 'L': 8, 'T': 8,
	'f': 4, 'd': 8, 'x': 1, 'c': 1, 's': 0,
}

// structFormat iterates over the fields of a format.
type structFormat struct {
	frame
	rest      string
	order     byteOrder
	alignment int

	// The current field.
	kind byte
	size int
}

func newStructFormat(f frame) structFormat {
	return structFormat{frame: f, rest: f.string(1), order: littleEndian, alignment: 1}
}

// digits reads the number after an option, if there is one.
func (s *structFormat) digits(fallback int) int {
	if !isDigit(byteAt(s.rest, 0)) {
		return fallback
	}
	n := 0
	for ; isDigit(byteAt(s.rest, 0)); s.rest = s.rest[1:] {
		s.step(1)
		digit := int(s.rest[0] - '0')
		if n > (math.MaxInt32-digit)/10 {
			s.fail("integral size overflow")
		}
		n = 10*n + digit
	}
	return n
}

// next moves to the next field, and reports whether there is one.
func (s *structFormat) next() bool {
	const maxIntegerSize = 32
	for s.rest != "" {
		s.step(2)
		s.kind, s.rest = s.rest[0], s.rest[1:]
		var isField bool
		s.size, isField = structSizes[s.kind]
		switch s.kind {
		case ' ':
		case '<', '>':
			s.order = s.kind == '>'
		case '!':
			if s.alignment = s.digits(8); s.alignment == 0 || s.alignment&(s.alignment-1) != 0 {
				s.fail("alignment %d is not a power of 2", s.alignment)
			}
		case 'i', 'I', 'c':
			if s.size = s.digits(s.size); s.kind != 'c' && s.size > maxIntegerSize {
				s.fail("integral size %d is larger than limit of %d", s.size, maxIntegerSize)
			}
			return true
		default:
			if !isField {
				s.badArgument(1, fmt.Sprintf("invalid format option '%c'", s.kind))
			}
			return true
		}
	}
	return false
}

// padding returns the number of bytes that align the current field at the given offset.
func (s *structFormat) padding(offset int) int {
	if s.size == 0 || s.kind == 'c' {
		return 0
	}
	n := min(s.size, s.alignment)
	return (n - offset&(n-1)) & (n - 1)
}

func structSize(f frame) int {
	size := 0
	for s := newStructFormat(f); s.next(); {
		if s.kind == 's' {
			return f.badArgument(1, "option 's' has no fixed size")
		} else if s.kind == 'c' && s.size == 0 {
			return f.badArgument(1, "option 'c0' has no fixed size")
		}
		size += s.padding(size) + s.size
	}
	return f.push(number(size))
}

func structPack(f frame) int {
	out := f.newBuffer()
	for s, arg := newStructFormat(f), 2; s.next(); {
		addInteger(&out, 0, s.padding(len(out.data)), s.order)
		switch s.kind {
		case 'x':
			out.addByte(0)
			continue
		case 'f':
			addInteger(&out, uint64(math.Float32bits(float32(f.number(arg)))), s.size, s.order)
		case 'd':
			addInteger(&out, math.Float64bits(f.number(arg)), s.size, s.order)
		case 's':
			out.add(f.string(arg))
			out.addByte(0)
		case 'c':
			text := f.string(arg)
			if len(text) < s.size {
				return f.badArgument(arg+1, "string too short") // Redis, too, blames the next one.
			} else if s.size > 0 {
				text = text[:s.size]
			}
			out.add(text)
		default:
			addInteger(&out, toUint64(f.number(arg)), s.size, s.order)
		}
		arg++
	}
	return f.push(out.value())
}

func structUnpack(f frame) int {
	s, data, offset := newStructFormat(f), f.string(2), f.intOr(3, 1)-1
	if offset < 0 {
		return f.badArgument(3, "offset must be 1 or greater")
	}
	f.L.SetTop(0)
	for s.next() {
		if s.kind == 'c' && s.size == 0 {
			size, ok := f.toNumber(f.L.Get(-1))
			if !ok {
				return f.fail("format 'c0' needs a previous size")
			}
			f.L.Pop(1)
			s.size = int(min(toUint64(size), math.MaxInt32))
		}
		offset += s.padding(offset)
		if s.size > len(data)-offset {
			return f.badArgument(2, "data string too short")
		} else if f.count() == maxResults {
			return f.fail("stack overflow (too many results)")
		}
		offset += s.unpack(data[offset:])
	}
	f.push(number(offset + 1))
	return f.count()
}

// unpack pushes the current field, which is at the start of data, and returns its size.
func (s *structFormat) unpack(data string) int {
	switch field := data[:s.size]; s.kind {
	case 'x':
	case 'c':
		s.push(str(field))
	case 's':
		text, _, found := strings.Cut(data, "\x00")
		s.scan(len(text))
		if !found {
			s.fail("unfinished string in data")
		}
		s.push(str(text))
		return len(text) + 1
	case 'f':
		s.push(number(math.Float32frombits(uint32(readInteger(field, s.order)))))
	case 'd':
		s.push(number(math.Float64frombits(readInteger(field, s.order))))
	case 'b', 'h', 'i', 'l':
		s.push(number(signExtend(readInteger(field, s.order), s.size)))
	default:
		s.push(number(readInteger(field, s.order)))
	}
	return s.size
}
