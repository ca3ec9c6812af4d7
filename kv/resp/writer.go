package resp

import (
	"strconv"
	"strings"
)

// Version is the protocol version that a client has chosen. Replies whose encoding depends on it
// have methods of Version, and all others have plain functions.
type Version int

const (
	// V2 is RESP2, with which every connection begins.
	V2 Version = 2
	// V3 is RESP3.
	V3 Version = 3
)

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

// AppendSimple appends a simple string, such as OK.
func AppendSimple(b []byte, text string) []byte {
	return append(append(append(b, '+'), oneLine.Replace(text)...), "\r\n"...)
}

// AppendError appends an error. Its first word is the code that clients look at, such as ERR.
func AppendError(b []byte, text string) []byte {
	return append(append(append(b, '-'), oneLine.Replace(text)...), "\r\n"...)
}

// AppendInt appends an integer.
func AppendInt(b []byte, n int64) []byte { return appendLength(b, ':', n) }

// AppendBulk appends a bulk string, which may contain any bytes.
func AppendBulk[T []byte | string](b []byte, data T) []byte {
	return append(append(appendLength(b, '$', int64(len(data))), data...), "\r\n"...)
}

// AppendArray begins an array; its n elements follow.
func AppendArray(b []byte, n int) []byte { return appendLength(b, '*', int64(n)) }

// AppendNull appends the reply for something that does not exist.
func (v Version) AppendNull(b []byte) []byte {
	if v >= V3 {
		return append(b, "_\r\n"...)
	}
	return append(b, "$-1\r\n"...)
}

// AppendNullArray appends the reply for an array that does not exist.
func (v Version) AppendNullArray(b []byte) []byte {
	if v >= V3 {
		return append(b, "_\r\n"...)
	}
	return append(b, "*-1\r\n"...)
}

// AppendMap begins a map; n keys with their values follow. RESP2 has arrays in place of maps.
func (v Version) AppendMap(b []byte, n int) []byte {
	if v >= V3 {
		return appendLength(b, '%', int64(n))
	}
	return AppendArray(b, 2*n)
}

func appendLength(b []byte, kind byte, n int64) []byte {
	return append(strconv.AppendInt(append(b, kind), n, 10), "\r\n"...)
}
