package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

// Encoding is the canonical name of a character encoding. The zero value means UTF-8.
type Encoding string

// The encodings that need no conversion table.
const (
	UTF8    Encoding = "utf-8"
	UTF16LE Encoding = "utf-16le"
	UTF16BE Encoding = "utf-16be"
	// Binary passes all bytes through unchanged, including a byte-order mark.
	Binary Encoding = "binary"
)

// invalid stands for input that is not valid in its encoding. It never occurs in UTF-8.
const invalid = 0xff

var byteOrderMarks = map[Encoding]string{UTF8: "\xef\xbb\xbf", UTF16LE: "\xff\xfe", UTF16BE: "\xfe\xff"}

// ParseEncoding looks up "binary", or one of the names that web browsers accept for an encoding.
func ParseEncoding(name string) (Encoding, error) {
	if strings.EqualFold(name, string(Binary)) {
		return Binary, nil
	}
	if e, err := htmlindex.Get(name); err == nil {
		if canonical, err := htmlindex.Name(e); err == nil && canonical != "replacement" {
			return Encoding(canonical), nil
		}
	}
	return "", fmt.Errorf("unknown encoding %q", name)
}

// Decode converts UTF-16 with a byte-order mark, as PowerShell writes it, to UTF-8. It removes the
// mark that some editors write before UTF-8. size is the size of the buffer.
func Decode(in io.Reader, size int) *bufio.Reader {
	text, _ := DecodeFrom(in, UTF8, size)
	return text
}

// DecodeFrom converts text to UTF-8, and returns the encoding that it used: the one indicated by a
// byte-order mark, or else the given one.
func DecodeFrom(in io.Reader, e Encoding, size int) (*bufio.Reader, Encoding) {
	b := bufio.NewReaderSize(in, size)
	if e == Binary {
		return b, e
	}
	head, _ := b.Peek(3) // The caller's next read reports the error again.
	for marked, mark := range byteOrderMarks {
		if string(head[:min(len(head), len(mark))]) == mark {
			e = marked
			_, _ = b.Discard(len(mark))
			break
		}
	}
	var decoder transform.Transformer
	switch e {
	case UTF16LE:
		decoder = utf16Decoder{order: binary.LittleEndian}
	case UTF16BE:
		decoder = utf16Decoder{order: binary.BigEndian}
	default:
		legacy, err := htmlindex.Get(string(e))
		if e == UTF8 || err != nil {
			return b, UTF8
		}
		decoder = strictDecoder{legacy.NewDecoder()}
	}
	return bufio.NewReaderSize(transform.NewReader(b, decoder), size), e
}

// strictDecoder wraps the decoder of a legacy encoding, which returns U+FFFD for invalid input.
type strictDecoder struct{ transform.Transformer }

// Transform implements transform.Transformer.
func (d strictDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	return copy(dst, bytes.ReplaceAll(dst[:nDst], []byte("\ufffd"), []byte{invalid})), nSrc, err
}

// utf16Decoder converts UTF-16. The decoder of x/text cannot be used because its output does not
// distinguish an unpaired surrogate from a real U+FFFD.
type utf16Decoder struct {
	transform.NopResetter
	order binary.ByteOrder
}

// Transform implements transform.Transformer.
func (d utf16Decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	for nSrc < len(src) {
		rest := src[nSrc:]
		switch {
		case len(rest) < 4 && !atEOF:
			return nDst, nSrc, transform.ErrShortSrc
		case len(dst)-nDst < utf8.UTFMax:
			return nDst, nSrc, transform.ErrShortDst
		}
		r, size := d.next(rest)
		nSrc += size
		if r < 0 {
			dst[nDst] = invalid
			nDst++
		} else {
			nDst += utf8.EncodeRune(dst[nDst:], r)
		}
	}
	return nDst, nSrc, nil
}

// next returns the first character of src, or -1 if it is invalid, and its size in bytes.
func (d utf16Decoder) next(src []byte) (r rune, size int) {
	if len(src) < 2 {
		return -1, len(src)
	}
	if r = rune(d.order.Uint16(src)); !utf16.IsSurrogate(r) {
		return r, 2
	}
	if len(src) >= 4 {
		if r = utf16.DecodeRune(r, rune(d.order.Uint16(src[2:]))); r != utf8.RuneError {
			return r, 4
		}
	}
	return -1, 2
}
