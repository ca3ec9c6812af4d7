package http

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
)

const (
	maxResponse = 16 << 20
	// maxIdle is how long a connection is reused. It is below the idle timeouts of common servers,
	// since a write to a connection that the server has closed has an unknown outcome.
	maxIdle = time.Second
)

var errTooLarge = fmt.Errorf("the response is larger than %d MiB", maxResponse>>20)

type response struct {
	status   int
	location string
	body     []byte
}

// conn is an HTTP/1.1 connection that is opened on demand (HTTPAPI-1).
type conn struct {
	dial    func(context.Context, string) (net.Conn, error)
	address string
	socket  net.Conn
	used    time.Time
}

func (c *conn) close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}

// moveTo directs later requests to an address.
func (c *conn) moveTo(address string) {
	if address != c.address {
		c.close()
		c.address = address
	}
}

func (c *conn) roundTrip(ctx context.Context, request *http.Request) (response, error) {
	if ctx.Err() != nil {
		return response{}, driver.Failed(ctx.Err(), driver.NotSent)
	}
	if c.socket == nil || time.Since(c.used) > maxIdle {
		c.close()
		socket, err := c.dial(ctx, c.address)
		if err != nil {
			return response{}, driver.Failed(err, driver.NotSent)
		}
		c.socket = socket
	}
	socket := c.socket
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	r, reusable, err := exchange(socket, request)
	c.used = time.Now()
	if !stop() || !reusable {
		c.close()
	}
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return r, err
}

func exchange(socket net.Conn, request *http.Request) (r response, reusable bool, err error) {
	if err := request.Write(socket); err != nil {
		return r, false, err
	}
	limited := &io.LimitedReader{R: socket, N: maxResponse}
	reader := bufio.NewReader(limited)
	head, err := http.ReadResponse(reader, request)
	for err == nil && head.StatusCode < 200 {
		head, err = http.ReadResponse(reader, request)
	}
	if err == nil {
		r = response{status: head.StatusCode, location: head.Header.Get("Location")}
		r.body, err = io.ReadAll(head.Body)
	}
	if limited.N == 0 {
		return r, false, errTooLarge
	}
	if _, unsent := errors.AsType[*driver.FailedError](err); unsent {
		return r, false, err // The server has rejected the TLS handshake.
	}
	if err != nil {
		// The errors of net/http quote malformed lines in full.
		return r, false, fmt.Errorf("reading the response: %.300v", err)
	}
	return r, !head.Close && reader.Buffered() == 0, nil
}
