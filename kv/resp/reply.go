package resp

import (
	"bufio"
	"fmt"
	"strconv"
)

const (
	// maxReply bounds a string in a reply, maxElements an array, and maxDepth the nesting of
	// arrays.
	maxReply    = 64 << 20
	maxElements = 1 << 20
	maxDepth    = 8
)

// Error is an error reply.
type Error string

func (e Error) Error() string { return string(e) }

// ReadReply reads one reply: a string for a simple string, an Error, an int64, a []byte, nil, or a
// []any for arrays and maps. It supports the types that this package writes.
func ReadReply(r *bufio.Reader) (any, error) { return readReply(r, maxDepth) }

func readReply(r *bufio.Reader, depth int) (any, error) {
	line, err := readLine(r)
	if err != nil {
		return nil, err
	}
	if len(line) == 0 {
		return nil, &ProtocolError{"an empty line in place of a reply"}
	}
	kind, rest := line[0], line[1:]
	switch kind {
	case '+':
		return string(rest), nil
	case '-':
		return Error(rest), nil
	case ':':
		n, err := strconv.ParseInt(string(rest), 10, 64)
		if err != nil {
			return nil, &ProtocolError{"invalid integer"}
		}
		return n, nil
	case '_':
		return nil, nil
	case '$':
		size, err := number(rest, maxReply)
		if err != nil {
			return nil, &ProtocolError{"invalid length of a string"}
		}
		if size < 0 {
			return nil, nil
		}
		data, err := readBulk(r, size)
		if err != nil {
			return nil, err
		}
		return data, nil
	case '*', '%':
		return readElements(r, kind, rest, depth)
	}
	return nil, &ProtocolError{fmt.Sprintf("unknown kind of reply %q", kind)}
}

func readElements(r *bufio.Reader, kind byte, length []byte, depth int) (any, error) {
	count, err := number(length, maxElements)
	if err != nil || depth == 0 {
		return nil, &ProtocolError{"an array is too long or too deep"}
	}
	if count < 0 {
		return nil, nil
	}
	if kind == '%' {
		count *= 2
	}
	all := []any{}
	for range count {
		element, err := readReply(r, depth-1)
		if err != nil {
			return nil, err
		}
		all = append(all, element)
	}
	return all, nil
}
