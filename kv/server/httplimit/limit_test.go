package httplimit

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// pipes is a listener for connections in memory.
type pipes chan net.Conn

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }
func (p pipes) Close() error   { close(p); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) send(request string) net.Conn {
	client, server := net.Pipe()
	p <- server
	go func() { _, _ = io.WriteString(client, request) }()
	return client
}

// HTTP-1, HTTP-2: hundreds of clients that are silent, stop in the middle of a request, or never
// read keep neither cheap nor expensive requests out, and stay within the bounds.
func TestStuckClientsKeepNobodyOut(t *testing.T) {
	const maxConns, maxExpensive = 32, 4
	get := func(path string) string { return "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n" }
	for name, request := range map[string]string{
		"silent":            "",
		"half a header":     "GET /cheap HT",
		"half a body":       "POST /expensive HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nx",
		"unread, cheap":     get("/cheap"),
		"unread, expensive": get("/expensive"),
	} {
		synctest.Test(t, func(t *testing.T) {
			mux, listener := http.NewServeMux(), make(pipes)
			server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Hour}
			l := New(server, listener, maxConns, maxExpensive)
			var running atomic.Int64
			mux.HandleFunc("/cheap", func(http.ResponseWriter, *http.Request) {})
			mux.Handle("/expensive", l.Expensive(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				defer running.Add(-1)
				if running.Add(1) > maxExpensive {
					t.Error(name, ": too many expensive requests")
				}
				_, _ = w.Write(make([]byte, 64<<10))
			})))
			go func() { _ = server.Serve(l) }()
			began := time.Now()
			for range 500 {
				listener.send(request)
			}
			for _, x := range []struct {
				path   string
				within time.Duration
			}{{"/cheap", 3 * time.Second}, {"/expensive", time.Minute}} {
				resp, err := http.ReadResponse(bufio.NewReader(listener.send(get(x.path))), nil)
				require.NoError(t, err, name)
				require.Equal(t, http.StatusOK, resp.StatusCode, name)
				require.NoError(t, resp.Body.Close())
				require.Less(t, time.Since(began), x.within, name)
			}
			synctest.Wait()
			require.LessOrEqual(t, len(l.conns), maxConns, name)
			require.NoError(t, server.Close())
			time.Sleep(time.Minute) // for the requests that wait
		})
	}
}
