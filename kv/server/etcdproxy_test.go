package server

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// h2Proxy sends gRPC calls and plain requests on one connection.
type h2Proxy struct {
	t    testing.TB
	conn *http.ClientConn
}

func (c *cluster) h2Proxy(address string, settings http.HTTP2Config) h2Proxy {
	transport := &http.Transport{
		Protocols: &http.Protocols{}, HTTP2: &settings, ExpectContinueTimeout: time.Hour,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return c.env.dial(ctx, address) },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	conn := must(transport.NewClientConn(c.t.Context(), "http", address))
	c.t.Cleanup(func() { _ = conn.Close() })
	return h2Proxy{c.t, conn}
}

// open sends a request with the given names and values of header fields.
func (p h2Proxy) open(method, path string, body []byte, fields ...string) *http.Response {
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	p.t.Cleanup(cancel)
	req := must(http.NewRequestWithContext(ctx, method, "http://node"+path, bytes.NewReader(body)))
	for field := range slices.Chunk(fields, 2) {
		req.Header.Set(field[0], field[1])
	}
	resp, err := p.conn.RoundTrip(req)
	require.NoError(p.t, err)
	return resp
}

func (p h2Proxy) read(resp *http.Response, status int) []byte {
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(p.t, err)
	require.Equal(p.t, status, resp.StatusCode, "%.200s", body)
	return body
}

// call makes a gRPC call with a compressed message, and returns its response or its error.
func (p h2Proxy) call(method string, message []byte, fields ...string) (response []byte, failure string) {
	framed := append(binary.BigEndian.AppendUint32([]byte{1}, uint32(len(message))), message...)
	resp := p.open(http.MethodPost, method, framed, append(fields, "Content-Type", "application/grpc", "Grpc-Encoding", "gzip")...)
	body := p.read(resp, http.StatusOK)
	if resp.Trailer.Get("Grpc-Status") != "0" {
		return nil, "failed: " + resp.Header.Get("Grpc-Message")
	}
	return body[5:], ""
}

func gzipped(m proto.Message) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	must(w.Write(must(proto.Marshal(m))))
	must(0, w.Close())
	return out.Bytes()
}

// Goal: gRPC and plain HTTP share a connection, whatever its windows and compression tables are.
// Method: random requests of both kinds, beside a JSON watch that is only read at the end.
func TestEtcdServesGRPCAndHTTPOnOneConnection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		a := c.etcdClient(1, "a", nil)
		for seed, window := range []int{23, 100, 1000, 16 << 10, 40_000} {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			p := c.h2Proxy(c.servers[1].EtcdAddr("a"), http.HTTP2Config{
				MaxReceiveBufferPerStream: window, MaxReceiveBufferPerConnection: 64 << 10, MaxDecoderHeaderTableSize: 1 << r.IntN(14),
			})
			put := putRequest("k", "")
			etcdPut(t, a, put)
			var watch *http.Response
			for step := range 40 {
				filler := []string{fmt.Sprint("X-", r.IntN(3)), strings.Repeat("#", 1<<r.IntN(16)-1)}
				got := &etcdpb.RangeResponse{}
				switch kind := r.IntN(4); {
				case step < 3 || kind == 0: // The tables fill before the first plain request.
					resp, failure := p.call("/etcdserverpb.KV/Range", gzipped(everything()), filler...)
					require.Empty(t, failure)
					require.NoError(t, proto.Unmarshal(resp, got))
					require.Equal(t, string(put.Value), string(got.Kvs[0].Value))
				case watch == nil:
					watch = p.open(http.MethodPost, "/v3/watch", []byte(`{"create_request":{"key":"aw=="}}`))
				case kind == 1:
					put = putRequest("k", strings.Repeat(fmt.Sprint(step), r.IntN(5*window)))
					p.read(p.open(http.MethodPost, "/v3/kv/put", must(protojson.Marshal(put)), "Expect", "100-continue"), http.StatusOK)
				case kind == 2:
					resp := p.open(http.MethodPost, "/v3/kv/range", []byte(`{"key":"aw=="}`), filler...)
					require.Equal(t, "application/json", resp.Header.Get("Content-Type"))
					require.NoError(t, protojson.Unmarshal(p.read(resp, http.StatusOK), got))
					require.Equal(t, string(put.Value), string(got.Kvs[0].Value))
				default:
					require.Contains(t, string(p.read(p.open(http.MethodGet, "/health?a=b", nil), http.StatusOK)), `"health":"true"`)
					require.Empty(t, p.read(p.open(http.MethodHead, "/version", nil), http.StatusOK))
					p.read(p.open(http.MethodPost, "/absent", make([]byte, 50_000)), http.StatusNotFound)
					p.read(p.open(http.MethodPost, "/v3/kv/put", []byte("{")), http.StatusBadRequest)
				}
			}
			require.Contains(t, string(must(io.ReadAll(io.LimitReader(watch.Body, 400)))), `"events"`)
			require.NoError(t, watch.Body.Close())
			c.await("the memory is released", func() bool { return c.servers[1].etcd.HeldBytes() == 0 })
		}
	})
}

// rawRequest is a plain request on stream 1 of its own connection, with a window of 1,000 bytes for
// the response.
type rawRequest struct {
	*http2.Framer
	t    testing.TB
	conn net.Conn
	// window is what the client may send at first, and credit what the node has added.
	window, credit uint32
	// received counts the bytes of the response, and ended is set at its end.
	received int
	ended    bool
}

func (c *cluster) rawRequest(path string) *rawRequest {
	conn := must(c.env.dial(c.t.Context(), c.servers[1].EtcdAddr("a")))
	c.t.Cleanup(func() { _ = conn.Close() })
	must(io.WriteString(conn, http2.ClientPreface))
	r := &rawRequest{Framer: http2.NewFramer(conn, conn), t: c.t, conn: conn}
	require.NoError(c.t, r.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1000}))
	r.window, _ = must(r.ReadFrame()).(*http2.SettingsFrame).Value(http2.SettingInitialWindowSize)
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	require.NoError(c.t, encoder.WriteField(hpack.HeaderField{Name: ":method", Value: "POST"}))
	require.NoError(c.t, encoder.WriteField(hpack.HeaderField{Name: ":path", Value: path}))
	require.NoError(c.t, r.WriteHeaders(http2.HeadersFrameParam{
		StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true, PadLength: 3, Priority: http2.PriorityParam{Weight: 1},
	}))
	return r
}

// readFor reads frames, and requires that HAProxy 2.6 and curl 7 could handle them.
func (r *rawRequest) readFor(d time.Duration) {
	require.NoError(r.t, r.conn.SetReadDeadline(time.Now().Add(d)))
	for f, err := r.ReadFrame(); err == nil; f, err = r.ReadFrame() {
		switch f := f.(type) {
		case *http2.RSTStreamFrame, *http2.GoAwayFrame:
			r.t.Fatalf("unexpected %v", f)
		case *http2.DataFrame:
			require.False(r.t, f.Flags.Has(http2.FlagDataPadded))
			r.received += len(f.Data())
			r.ended = f.StreamEnded()
		case *http2.WindowUpdateFrame:
			if f.StreamID == 1 {
				r.credit += f.Increment
			}
		}
	}
}

// sendBlanks sends a little less than size bytes of white space and padding.
func (r *rawRequest) sendBlanks(size uint32) {
	const frameBytes = 512
	for range size/frameBytes - 1 {
		require.NoError(r.t, r.WriteDataPadded(1, false, bytes.Repeat([]byte(" "), frameBytes-2), []byte{0}))
	}
	r.readFor(time.Second)
}

// BRIDGE-2: a client never gets more credit than it has used, and may fill its window while the
// handler does not read.
func TestPlainRequestsKeepExactFlowControl(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		etcdPut(t, c.etcdClient(1, "a", nil), putRequest("k", strings.Repeat("v", 200_000)))
		read := c.rawRequest("/absent")
		const threshold = dial.StreamWindow / 4 // gRPC returns credit in steps of this size
		read.sendBlanks(threshold)
		require.Positive(t, read.credit)
		require.Less(t, read.credit, uint32(threshold))

		blocked := c.rawRequest("/v3/watch")
		require.NoError(t, blocked.WriteData(1, false, []byte(`{"create_request":{"key":"aw==","start_revision":2}}`)))
		blocked.readFor(time.Second)
		const beyondReadAhead = 200
		require.NoError(t, blocked.WriteData(1, false, bytes.Repeat([]byte(`{}`), beyondReadAhead)))
		blocked.sendBlanks(blocked.window)
		require.Zero(t, blocked.credit)
		require.Equal(t, 1000, blocked.received, "the response fills its window exactly")
	})
}

// Goal: a request that is refused before its body has arrived ends without a reset.
func TestPlainRequestsAreNotResetByEarlyErrors(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		c.etcdClient(1, "a", nil)
		for path, delay := range map[string]time.Duration{"/v3/kv/put": time.Second, "/v3/watch": 100 * time.Millisecond} {
			r := c.rawRequest(path)
			require.NoError(t, r.WriteData(1, false, []byte("invalid")))
			r.readFor(delay)
			require.NoError(t, r.WriteData(1, true, nil))
			r.readFor(time.Second)
			require.True(t, r.ended, path)
		}
	})
}

// Goal: the open requests of a proxy are bounded, and its watches do not starve its other requests.
func TestPlainRequestsOfAConnectionAreBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 1, func(cfg *Config) {
			for _, name := range "abcdefgh" { // for the smallest share
				cfg.Etcd = append(cfg.Etcd, Keyspace{Name: string(name), Address: "127.0.0.1:0"})
			}
		})
		c.etcdClient(1, "a", nil)
		p := c.h2Proxy(c.servers[1].EtcdAddr("a"), http.HTTP2Config{})
		watches := 0
		for p.open(http.MethodPost, "/v3/watch", []byte(`{"create_request":{}}`)).StatusCode != http.StatusTooManyRequests {
			watches++
			require.Less(t, watches, 1000)
		}
		require.Greater(t, watches, 500)
		p.read(p.open(http.MethodGet, "/health", nil), http.StatusOK)
	})
}

// Goal: a node that sends gRPC clients away still answers probes at once.
func TestProbesOverHTTP2AreNotDiverted(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		c.etcdClient(1, "a", nil)
		c.kill(2)
		c.kill(3)
		c.await("the node is cut off", c.servers[1].service.CutOff)
		probe := func(path string, status int) {
			p := c.h2Proxy(c.servers[1].EtcdAddr("a"), http.HTTP2Config{})
			p.read(p.open(http.MethodGet, path, nil), status)
		}
		probe("/readyz", http.StatusServiceUnavailable)
		began := time.Now()
		probe("/livez", http.StatusOK)
		require.Less(t, time.Since(began), 100*time.Millisecond)
	})
}

// INTAKE-4: a compressed request is bounded by its real size, and only etcd's ports accept one.
func TestCompressedRequestsAreBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		c.etcdClient(1, "a", nil)
		p := c.h2Proxy(c.servers[1].EtcdAddr("a"), http.HTTP2Config{})
		// Status ignores its request, so no later check can reject it.
		failure := func(message []byte) string {
			_, failure := p.call("/etcdserverpb.Maintenance/Status", message)
			return failure
		}
		fits := gzipped(putRequest("k", strings.Repeat("v", 1<<20)))
		large := gzipped(putRequest("k", strings.Repeat("v", 3<<20)))
		require.Empty(t, failure(fits))
		require.Empty(t, failure(gzipped(&etcdpb.Empty{})))
		require.Contains(t, failure(large), "request is too large")
		binary.LittleEndian.PutUint32(large[len(large)-4:], 3)
		require.Contains(t, failure(large), "gzip", "it understates its size")
		fits[len(fits)-5]++
		require.Contains(t, failure(fits), "gzip", "its checksum is wrong")
		require.Contains(t, failure([]byte("x")), "gzip")

		_, refusal := c.h2Proxy(c.members[1], http.HTTP2Config{}).call(kvpb.KV_Get_FullMethodName, large)
		require.Contains(t, refusal, "Decompressor is not installed")
	})
}

// Goal: a proxy that offers both protocols gets the one that can carry gRPC.
func TestEtcdPortPrefersHTTP2(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		g := newGuardedKeyspaces(t)
		cfg := &tls.Config{ServerName: "127.0.0.1", RootCAs: x509.NewCertPool(), NextProtos: []string{"http/1.1", "h2"}}
		cfg.RootCAs.AppendCertsFromPEM(g.keys.ca.Certificate)
		conn := tls.Client(must(g.env.dial(t.Context(), g.servers[1].EtcdAddr("a"))), cfg)
		defer conn.Close()
		require.NoError(t, conn.Handshake())
		require.Equal(t, "h2", conn.ConnectionState().NegotiatedProtocol)
	})
}
