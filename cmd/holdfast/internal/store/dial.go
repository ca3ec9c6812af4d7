package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Options say how to reach a cluster.
type Options struct {
	// Endpoints are addresses of nodes.
	Endpoints []string
	// Timeout bounds calls whose context has no deadline.
	Timeout time.Duration
	// TLSDir has the certificate, "" for an open cluster.
	TLSDir string
	// TokenFile is as in client.Config.
	TokenFile string
}

// CheckAddress says why an address is not of the form host:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q is not of the form HOST:PORT", address)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 || host == "" {
		return fmt.Errorf("%q must have a host and a port from 1 to 65535", address)
	}
	return nil
}

// EndpointsHelp describes --endpoints.
const EndpointsHelp = "comma-separated node addresses; a subset is enough"

// CheckEndpoints refuses values of --endpoints that cannot be used.
func CheckEndpoints(endpoints []string) error {
	const next = "example: --endpoints 127.0.0.1:7001,127.0.0.1:7002"
	if len(endpoints) == 0 {
		return exit.Usagef(next, "--endpoints must name at least one node")
	}
	for _, e := range endpoints {
		if err := CheckAddress(e); err != nil {
			return exit.Usagef(next, "--endpoints: %w", err)
		}
	}
	return nil
}

// CheckTimeout refuses a duration that leaves no time.
func CheckTimeout(flag string, d time.Duration) error {
	if d <= 0 {
		return exit.Usagef("example: "+flag+" 5s", "%s must be positive, got %v", flag, d)
	}
	return nil
}

// Client returns a Go client, for what a Store cannot do. Ended explains its errors.
func Client(o Options) (*client.Client, error) {
	c, err := client.Dial(context.Background(), client.Config{Endpoints: o.Endpoints, RequestTimeout: o.Timeout, TLSDir: o.TLSDir, TokenFile: o.TokenFile})
	if err != nil {
		return nil, &Error{Ending: Denied, Err: err}
	}
	return c, nil
}

// Ended gives an error of such a client its ending (STORE-1).
func (o *Options) Ended(err error) error { return (&remote{timeout: o.Timeout}).ended(err) }

// Dial opens a cluster. It does not wait for a connection.
func Dial(o Options) (Store, error) {
	c, err := Client(o)
	if err != nil {
		return nil, err
	}
	return &remote{client: c, endpoints: o.Endpoints, timeout: o.Timeout}, nil
}

// remote is a Store over the Go client.
type remote struct {
	client    *client.Client
	endpoints []string
	timeout   time.Duration
}

func (r *remote) Put(ctx context.Context, key, value []byte) (Written, error) {
	res, err := r.client.Put(ctx, key, value)
	return Written{Version: res.Version, Place: place(&res)}, r.ended(err)
}

func (r *remote) PutFor(ctx context.Context, key, value []byte, ttl time.Duration) (Written, error) {
	res, err := r.client.PutWithTTL(ctx, key, value, ttl)
	return Written{Version: res.Version, Place: place(&res)}, r.ended(err)
}

func (r *remote) Get(ctx context.Context, key []byte, mode Mode) (Read, error) {
	res, err := r.client.Get(ctx, key, mode.options()...)
	return Read{
		Found: res.Found, Value: res.Value, Version: res.Version, LagMS: uint64(res.Lag.Milliseconds()), Place: place(&res),
	}, r.ended(err)
}

func (r *remote) Erase(ctx context.Context, key []byte) (Erased, error) {
	res, err := r.client.Erase(ctx, key)
	return Erased{Found: res.Found, Place: place(&res)}, r.ended(err)
}

func (r *remote) CompareAndSet(ctx context.Context, key, value []byte, e Expect) (Swap, error) {
	var res client.Result
	var err error
	switch {
	case e.Absent:
		res, err = r.client.PutIfAbsent(ctx, key, value)
	case e.Version != 0:
		res, err = r.client.CompareAndSetVersion(ctx, key, e.Version, value)
	default:
		res, err = r.client.CompareAndSetValue(ctx, key, e.Value, value)
	}
	s := Swap{Swapped: err == nil && !res.ConditionFailed, Version: res.Version, Place: place(&res)}
	if res.ConditionFailed {
		s.Found, s.Value = res.Found, res.Value
	}
	return s, r.ended(err)
}

func (r *remote) Increment(ctx context.Context, key []byte, delta int64) (Counted, error) {
	value, version, err := r.client.Increment(ctx, key, delta)
	return Counted{Value: value, Version: version}, r.ended(err)
}

func (r *remote) Close() error { return r.client.Close() }

func place(res *client.Result) Place {
	return Place{Partition: res.Partition, Index: res.Index, Node: res.Node}
}

// ended gives an error of the client its ending (STORE-1).
func (r *remote) ended(err error) error {
	var e *client.Error
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &e):
		return &Error{Ending: Unknown, Err: err}
	case e.Outcome == client.Unknown:
		return &Error{Ending: Unknown, Err: &plain{e, r.timeout}}
	case errors.Is(err, client.ErrInvalid), errors.Is(err, client.ErrWrongCluster), errors.Is(err, client.ErrAccessDenied):
		return &Error{Ending: Denied, Err: &plain{e, r.timeout}}
	}
	return &Error{Ending: NotApplied, Err: &plain{e, r.timeout}}
}

// plain is an error of the client without what Explain says anyway: the operation, its outcome and
// the next step.
type plain struct {
	err     *client.Error
	timeout time.Duration
}

func (p *plain) Unwrap() error { return p.err }

func (p *plain) Error() string {
	var c *core.Error
	if !errors.As(p.err, &c) {
		return p.err.Cause.Error()
	}
	if (c.Reason == core.ReasonInvalid || c.Reason == core.ReasonWrongCluster || c.Reason == core.ReasonRefused) && c.Message != "" {
		return c.Message
	}
	text := c.Reason.String()
	if errors.Is(p.err, context.DeadlineExceeded) {
		text = fmt.Sprintf("timed out after %v", p.timeout)
	}
	if c.Message != "" {
		text += ": " + c.Message
	}
	if p.err.Endpoint == "" {
		return text + ": no node replied"
	}
	if last := cmp.Or(c.LastMessage, c.LastCode.String()); last != c.Message {
		text += ": " + last
	}
	return fmt.Sprintf("%s (last reply from %s)", text, p.err.Endpoint)
}
