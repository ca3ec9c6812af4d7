package redis

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// The limits on one reply (REDISAPI-4). Each element is charged elementCost besides its text.
const (
	maxReply    = 128 << 20
	maxDepth    = 8
	elementCost = 64
)

// The types of replies, by their first byte.
const (
	typeStatus  = '+'
	typeError   = '-'
	typeInteger = ':'
	typeBulk    = '$'
	typeArray   = '*'
)

var errTooLarge = errors.New("the reply is too large")

type command []string

type reply struct {
	kind     byte
	null     bool
	text     string
	elements []reply
}

func appendCommand(b []byte, cmd command) []byte {
	b = fmt.Appendf(b, "*%d\r\n", len(cmd))
	for _, arg := range cmd {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return b
}

// parser reads one reply, until its budget of bytes is used up.
type parser struct {
	r      *bufio.Reader
	budget int
}

func (p *parser) read(depth int) (reply, error) {
	raw, err := p.r.ReadSlice('\n')
	if err != nil {
		return reply{}, err
	}
	p.budget -= elementCost + len(raw)
	if p.budget < 0 || depth > maxDepth {
		return reply{}, errTooLarge
	}
	line, ok := bytes.CutSuffix(raw, []byte("\r\n"))
	if !ok || len(line) == 0 {
		return reply{}, notRESP(raw)
	}
	r := reply{kind: line[0]}
	if r.kind == typeStatus || r.kind == typeError || r.kind == typeInteger {
		r.text = string(line[1:])
		return r, nil
	}
	n, err := strconv.Atoi(string(line[1:]))
	switch {
	case err != nil || n < -1 || r.kind != typeBulk && r.kind != typeArray:
		return reply{}, notRESP(raw)
	case n > p.budget:
		return reply{}, errTooLarge
	case n == -1:
		r.null = true
	case r.kind == typeBulk:
		r.text, err = p.bulk(n)
	default:
		for i := 0; i < n && err == nil; i++ {
			var element reply
			element, err = p.read(depth + 1)
			r.elements = append(r.elements, element)
		}
	}
	return r, err
}

func (p *parser) bulk(n int) (string, error) {
	p.budget -= n
	b := make([]byte, n+2)
	if _, err := io.ReadFull(p.r, b); err != nil {
		return "", err
	}
	if string(b[n:]) != "\r\n" {
		return "", notRESP(b)
	}
	return string(b[:n]), nil
}

func notRESP(b []byte) error { return fmt.Errorf("the reply is not in the Redis protocol: %.80q", b) }

// expect returns an error unless the reply has the given type. The error is never definite.
func (r reply) expect(kind byte) error {
	switch r.kind {
	case kind:
		return nil
	case typeError:
		return fmt.Errorf("%.500s", r.text)
	}
	return fmt.Errorf("expected a reply of the type %q, but got %q %.80q", kind, r.kind, r.text)
}

// strings returns the elements of an array of bulk strings.
func (r reply) strings() ([]string, error) {
	if err := r.expect(typeArray); err != nil {
		return nil, err
	}
	var values []string
	for _, element := range r.elements {
		if err := element.expect(typeBulk); err != nil {
			return nil, err
		}
		values = append(values, element.text)
	}
	return values, nil
}
