package loopback

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/server/httplimit"
)

// maxConns bounds the connections of a server. A further connection replaces the least active one.
const maxConns = 256

// Serve serves requests until ctx ends, and then gives open requests up to 5 s to complete. It
// returns the listener's error, or nil if ctx ended.
func Serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	const stopTimeout = 5 * time.Second
	server := &http.Server{Handler: handler, ReadHeaderTimeout: stopTimeout, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	stopped := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() {
		last, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		err := server.Shutdown(last)
		if errors.Is(err, context.DeadlineExceeded) {
			err = server.Close()
		}
		stopped <- err
	})
	err := server.Serve(httplimit.New(server, listener, maxConns, 0))
	if stop() {
		return err // it ended by itself
	}
	return <-stopped
}

// Listen opens a port. If it is the default port and is in use, Listen picks any free port instead.
func Listen(address, standard string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil && address == standard {
		listener, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, exit.With(exit.Failure, fmt.Errorf("cannot listen on %s: %w", address, err), "use another port, or 0 for any")
	}
	return listener, nil
}

// CheckAddress returns an error unless an address to listen on is only reachable from this machine.
func CheckAddress(listen string) error {
	if _, _, err := net.SplitHostPort(listen); err != nil || !isLocal(listen) {
		return exit.Usagef("example: --listen 127.0.0.1:8080; from another machine, forward the port with ssh -L",
			"--listen must be a loopback address, got %s", listen)
	}
	return nil
}
