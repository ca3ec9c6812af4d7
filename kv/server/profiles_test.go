package server

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// A web page whose name resolves to a node cannot read its profiles.
func TestProfilesNeedAHostOfTheNode(t *testing.T) {
	cfg := &Config{Node: 1, Members: map[env.NodeID]string{1: "db1.example:7001"}, MetricsAddress: ":7002"}
	handler := onlyForHosts(ownHosts(cfg), func(http.ResponseWriter, *http.Request) {})
	for _, x := range []struct {
		from, host string
		code       int
	}{
		{"127.0.0.1:5", "localhost:7002", 200},
		{"127.0.0.1:5", "[::1]:7002", 200},
		{"127.0.0.1:5", "127.0.0.1", 200},
		{"10.0.0.2:5", "10.0.0.1:7002", 200},
		{"10.0.0.2:5", "DB1.example:7002", 200},
		{"127.0.0.1:5", "10.0.0.1:7002", 403},
		{"127.0.0.1:5", "evil.example:7002", 403},
		{"127.0.0.1:5", "localhost.evil.example", 403},
		{"10.0.0.2:5", "evil.example:7002", 403},
		{"127.0.0.1:5", "", 403},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/debug/pprof/heap", http.NoBody)
		r.RemoteAddr, r.Host = x.from, x.host
		handler(w, r)
		require.Equal(t, x.code, w.Code, x)
	}
}

// SRV-10: more idle connections than the node keeps do not delay its probes. Only profiles depend
// on the Host header.
func TestProbesAreAnsweredBesideIdleConnections(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.tune = func(cfg *Config) { cfg.MetricsAddress = "127.0.0.1:0" }
	s := c.start(1, true)
	for range maxMetricsConns + 10 {
		conn, err := net.Dial("tcp", s.MetricsAddr())
		require.NoError(t, err)
		defer conn.Close()
		_, err = io.WriteString(conn, "GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
		require.NoError(t, err)
	}
	client := http.Client{Timeout: metricsIdle / 2, Transport: &http.Transport{DisableKeepAlives: true}}
	for path, code := range map[string]int{"/livez": 200, "/metrics": 200, "/debug/pprof/heap": 403, "/debug/pprof/cmdline": 403} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.MetricsAddr()+path, http.NoBody)
		require.NoError(t, err)
		req.Host = "evil.example"
		resp, err := client.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, code, resp.StatusCode, path)
	}
}
