package etcdtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// Method is a method under its name in gRPC and its path in the JSON gateway.
type Method struct{ Name, Path string }

// The methods that tests call.
var (
	Range        = Method{"KV/Range", "kv/range"}
	RangeStream  = Method{"KV/RangeStream", ""}
	Put          = Method{"KV/Put", "kv/put"}
	DeleteRange  = Method{"KV/DeleteRange", "kv/deleterange"}
	Txn          = Method{"KV/Txn", "kv/txn"}
	Compact      = Method{"KV/Compact", "kv/compaction"}
	Watch        = Method{"Watch/Watch", "watch"}
	Grant        = Method{"Lease/LeaseGrant", "lease/grant"}
	Revoke       = Method{"Lease/LeaseRevoke", "lease/revoke"}
	KeepAlive    = Method{"Lease/LeaseKeepAlive", "lease/keepalive"}
	TimeToLive   = Method{"Lease/LeaseTimeToLive", "lease/timetolive"}
	Leases       = Method{"Lease/LeaseLeases", "lease/leases"}
	MemberList   = Method{"Cluster/MemberList", "cluster/member/list"}
	Status       = Method{"Maintenance/Status", "maintenance/status"}
	Alarm        = Method{"Maintenance/Alarm", "maintenance/alarm"}
	Defragment   = Method{"Maintenance/Defragment", "maintenance/defragment"}
	AuthStatus   = Method{"Auth/AuthStatus", "auth/status"}
	Authenticate = Method{"Auth/Authenticate", "auth/authenticate"}
)

// Client is a client of one port. Its errors are gRPC statuses with either protocol, and it never
// repeats a request. Copies share the connections.
type Client struct {
	// JSON selects the gateway. Token is sent with each call unless it is empty.
	JSON  bool
	Token string
	// RequireLeader asks the node to end a stream when it has no leader.
	RequireLeader bool
	// HTTP2 selects HTTP/2 for the gateway and for Get. Gzip compresses the requests of gRPC.
	HTTP2, Gzip bool

	address string
	// conns is indexed by Gzip, and http by HTTP2. Each connects with its first request.
	conns map[bool]*grpc.ClientConn
	http  map[bool]*http.Client
}

// Dial returns a client. open connects to the address, and performs any TLS handshake.
func Dial(address string, open dial.Func) (Client, error) {
	c := Client{address: address, conns: map[bool]*grpc.ClientConn{}, http: map[bool]*http.Client{}}
	for _, http2 := range []bool{false, true} {
		transport := &http.Transport{
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				conn, err := open(ctx, address)
				if err == nil && http2 {
					conn = newQueuedConn(conn)
				}
				return conn, err
			},
			Protocols: &http.Protocols{},
		}
		if http2 { // A connection whose request is just being canceled would outlive Close.
			transport.IdleConnTimeout = time.Second
		}
		transport.Protocols.SetHTTP1(!http2)
		transport.Protocols.SetUnencryptedHTTP2(http2)
		c.http[http2] = &http.Client{Transport: transport}
	}
	for _, gzip := range []bool{false, true} {
		options := []grpc.DialOption{
			grpc.WithContextDialer(open), grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1 << 30)),
		}
		if gzip {
			//lint:ignore SA1019 Registering the compressor would also change the servers in this process.
			options = append(options, grpc.WithCompressor(grpc.NewGZIPCompressor()))
		}
		conn, err := grpc.NewClient("passthrough:///"+address, options...)
		if err != nil {
			return Client{}, err
		}
		c.conns[gzip] = conn
	}
	return c, nil
}

// Close closes the connections.
func (c Client) Close() {
	for _, conn := range c.conns {
		_ = conn.Close() // it only fails if it is closed already
	}
	for _, client := range c.http {
		client.CloseIdleConnections()
	}
}

// Call sends a request, and receives the first response.
func (c Client) Call(ctx context.Context, m Method, req, resp proto.Message) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	next, err := c.Open(ctx, m, req)
	if err != nil {
		return err
	}
	return next(resp)
}

// Open sends requests, and returns the function that receives the next response. The call lasts
// until ctx ends.
func (c Client) Open(ctx context.Context, m Method, requests ...proto.Message) (next func(resp proto.Message) error, err error) {
	if c.JSON {
		return c.post(ctx, m, requests)
	}
	s, err := c.Stream(ctx, m)
	if err != nil {
		return nil, err
	}
	for _, req := range requests {
		if err := s.SendMsg(req); err != nil && err != io.EOF { // the response has the reason for EOF
			return nil, err
		}
	}
	return func(resp proto.Message) error { return s.RecvMsg(resp) }, s.CloseSend()
}

// Stream begins a call over gRPC, on which requests and responses can alternate.
func (c Client) Stream(ctx context.Context, m Method) (grpc.ClientStream, error) {
	if c.Token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", c.Token)
	}
	if c.RequireLeader {
		ctx = metadata.AppendToOutgoingContext(ctx, "hasleader", "true")
	}
	return c.conns[c.Gzip].NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, m.fullName())
}

// Get returns the HTTP status and the body of a page, such as /health.
func (c Client) Get(ctx context.Context, path string) (code int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.address+path, nil)
	if err != nil {
		return 0, "", err
	}
	resp, err := c.http[c.HTTP2].Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

// jsonError is the body of a failed call, or the last message of a stream.
type jsonError struct {
	Code    codes.Code
	Message string
}

func (c Client) post(ctx context.Context, m Method, requests []proto.Message) (func(proto.Message) error, error) {
	var body bytes.Buffer
	for _, req := range requests {
		body.WriteString(protojson.Format(req))
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.address+"/v3/"+m.Path, &body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", c.Token)
	if c.RequireLeader {
		req.Header.Set("Grpc-Metadata-Hasleader", "true")
	}
	resp, err := c.http[c.HTTP2].Do(req)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	context.AfterFunc(ctx, func() { _ = resp.Body.Close() })
	if reason := resp.Header.Get("Grpc-Message"); reason != "" { // a rejection without a body
		if resp.StatusCode == http.StatusTooManyRequests {
			return nil, status.Error(codes.ResourceExhausted, reason)
		}
		return nil, status.Error(codes.Unavailable, reason)
	}
	decoder := json.NewDecoder(resp.Body)
	return func(into proto.Message) error {
		var text json.RawMessage
		if err := decoder.Decode(&text); errors.Is(err, io.EOF) {
			return io.EOF
		} else if err != nil {
			return status.Error(codes.Unavailable, err.Error())
		}
		var message struct {
			Result json.RawMessage
			Error  *jsonError
		}
		var err error
		switch {
		case m == Watch || m == KeepAlive || m == Snapshot || m == Observe:
			err = json.Unmarshal(text, &message)
		case resp.StatusCode == http.StatusOK:
			message.Result = text
		default:
			err = json.Unmarshal(text, &message.Error)
		}
		if err != nil {
			return err
		}
		if message.Error != nil {
			return status.Error(message.Error.Code, message.Error.Message)
		}
		return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(message.Result, into)
	}, nil
}
