package loopback

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// LOOP-1: requests for other hosts are rejected, and so are other listen addresses.
func TestOnlyThisMachineIsServed(t *testing.T) {
	answer := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	for host, code := range map[string]int{
		"127.0.0.1:80": 200, "localhost:9": 200, "[::1]:80": 200, "127.0.0.1": 200, "evil.example": 403, "10.0.0.1:80": 403, "": 403, "localhost.evil.example:80": 403,
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Host = host
		w := httptest.NewRecorder()
		Guard("", answer(http.StatusOK), answer(http.StatusForbidden)).ServeHTTP(w, r)
		require.Equal(t, code, w.Code, host)
	}
	require.NoError(t, CheckAddress("127.0.0.1:0"))
	for _, address := range []string{"0.0.0.0:80", "10.0.0.1:80", ":80", "127.0.0.1"} {
		require.Equal(t, exit.Usage, exit.Code(CheckAddress(address)), address)
	}
}

// LOOP-2: the server completes a request that began before it was told to stop.
func TestServerCompletesOpenRequests(t *testing.T) {
	listener, err := Listen("127.0.0.1:0", "")
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- Serve(ctx, listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			cancel()
			w.WriteHeader(http.StatusTeapot)
		}))
	}()
	resp, err := http.Get("http://" + listener.Addr().String() + "/")
	require.NoError(t, err)
	require.Equal(t, http.StatusTeapot, resp.StatusCode)
	require.NoError(t, resp.Body.Close())
	require.NoError(t, <-ended)
	_, err = net.Dial("tcp", listener.Addr().String())
	require.Error(t, err)
}

// Goal: a default port that is in use stops nobody, but a chosen one does. Method: use one.
func TestDefaultPortMayBeInUse(t *testing.T) {
	first, err := Listen("127.0.0.1:0", "")
	require.NoError(t, err)
	defer first.Close()
	address := first.Addr().String()
	second, err := Listen(address, address)
	require.NoError(t, err)
	require.NoError(t, second.Close())
	_, err = Listen(address, "127.0.0.1:1")
	require.ErrorContains(t, err, "cannot listen on "+address)
}
