package redisclients

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// reply is a reply as it was sent. Client libraries hide differences that matter here, such as
// between a status and a string, or between the kinds of null.
type reply struct {
	// kind is the first byte, which names the type in RESP.
	kind byte
	// text is the content of a scalar. It is "-1" and null is set for the nulls of RESP2.
	text  string
	null  bool
	items []reply
}

func (r reply) String() string {
	switch {
	case r.null:
		return string(r.kind) + r.text
	case strings.IndexByte("*~%", r.kind) >= 0:
		return fmt.Sprintf("%c%v", r.kind, r.items)
	case r.kind == '$' || r.kind == '=':
		return fmt.Sprintf("%c%q", r.kind, r.text)
	}
	return string(r.kind) + r.text
}

// wire is a connection that speaks RESP2 and RESP3.
type wire struct {
	net.Conn
	in *bufio.Reader
}

func dialWire(address string) (*wire, error) {
	conn, err := net.DialTimeout("tcp", address, hang)
	return &wire{conn, bufio.NewReader(conn)}, err
}

// exchange sends commands in one pipeline, and returns their replies.
func (w *wire) exchange(commands ...[]string) ([]reply, error) {
	var request []byte
	for _, args := range commands {
		request = fmt.Appendf(request, "*%d\r\n", len(args))
		for _, arg := range args {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	if err := w.SetDeadline(time.Now().Add(hang)); err != nil {
		return nil, err
	}
	if _, err := w.Write(request); err != nil {
		return nil, err
	}
	return w.readAll(len(commands))
}

func (w *wire) readAll(n int) (replies []reply, err error) {
	replies = make([]reply, n)
	for i := range replies {
		if replies[i], err = w.read(); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

func (w *wire) read() (reply, error) {
	line, err := w.in.ReadString('\n')
	if err != nil {
		return reply{}, err
	}
	r := reply{kind: line[0], text: strings.TrimSuffix(line[1:], "\r\n")}
	if strings.IndexByte("+-:_#,(", r.kind) >= 0 {
		return r, nil
	}
	n, err := strconv.Atoi(r.text)
	switch {
	case err != nil || n < -1 || strings.IndexByte("$=*~%", r.kind) < 0:
		return r, fmt.Errorf("malformed reply %q", line)
	case n == -1:
		r.null = true
	case r.kind == '$' || r.kind == '=':
		data := make([]byte, n+len("\r\n"))
		_, err = io.ReadFull(w.in, data)
		r.text = string(data[:n])
	case r.kind == '%':
		n *= 2
		fallthrough
	default:
		r.text = ""
		r.items, err = w.readAll(n)
	}
	return r, err
}
