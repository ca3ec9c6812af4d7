package grpcio

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Delegated is a call of another service, which executes it with the node's own Go client.
type Delegated struct {
	// Request is what a Go client would send for the call. The call gets the permission checks, the
	// memory limits and the metrics of that request.
	Request *kvpb.Request
	// Wait is how much longer than KVConfig.UnaryTimeout the call may take. If it is not 0, the
	// call's context is canceled with a *DeniedError as soon as the client loses its permissions.
	Wait time.Duration
	// Execute runs the call once it has been authorized and admitted. Its response must include the
	// values that the client will receive. ctx ends with the cause ErrCutOff if the node is cut off.
	Execute func(ctx context.Context, from *Caller) *kvpb.Response
}

// DeniedError means that the client of a Delegated call lacks a permission.
type DeniedError struct{ error }

// Caller is the client of a Delegated call.
type Caller struct {
	// call is nil if the client did not have to authenticate.
	call *auth.Call
	held *held
	// reserved is the memory that AdmitValues has charged.
	reserved atomic.Int64
}

// AsLeaseOwner returns the owner of the leases that the client creates.
func (c *Caller) AsLeaseOwner() auth.LeaseOwner { return c.call.AsLeaseOwner() }

// AuthorizeLease returns a *DeniedError unless the client may currently use a lease, to which the
// given keys were attached.
func (c *Caller) AuthorizeLease(owner auth.LeaseOwner, keys [][]byte) error {
	if err := c.call.AuthorizeLease(owner, keys); err != nil {
		return &DeniedError{err}
	}
	return nil
}

// AdmitValues reports whether a read may hold values of that total size while it is assembled, and
// if so charges them to the call (GRPC-10). It does not block.
func (c *Caller) AdmitValues(bytes int) bool {
	more := int64(bytes) - c.reserved.Load()
	if more <= 0 {
		return true
	}
	// The rest of the read may need this node's memory too. If the node were full, the read would
	// wait for the memory that it holds itself.
	if bytes >= largeBytes && c.held.bytes.Load()+more > c.held.limit/4*3 {
		return false
	}
	c.reserved.Add(more)
	c.held.add(int(more))
	return true
}

// Delegate authorizes, admits, executes and counts a call. It returns the gRPC error for the
// outcome, which is nil for OK and CONDITION_FAILED.
func (k *KV) Delegate(ctx context.Context, d Delegated) error {
	ctx, cancel := k.cfg.Diversion.untilCutOff(ctx)
	defer cancel()
	timeout := k.cfg.UnaryTimeout + d.Wait
	resp := k.executeWithin(ctx, d.Request, timeout, func(ctx context.Context, req *kvpb.Request) *kvpb.Response {
		from, size := &Caller{call: authenticatedCall(ctx), held: k.held}, requestBytes(req)
		k.held.add(size)
		defer func() { k.held.add(-size - int(from.reserved.Load())) }()
		if d.Wait == 0 || from.call == nil {
			return d.Execute(ctx, from)
		}
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		go func() {
			if err := from.call.AwaitDenial(ctx, req); err != nil {
				cancel(&DeniedError{err})
			}
		}()
		return d.Execute(ctx, from)
	})
	if resp.Code == kvpb.Code_OUTCOME_UNKNOWN && resp.Message == droppedResult+repeatInSession {
		resp.Message = droppedResult // the client has no session
	}
	return statusOf(resp)
}

// Reject returns the gRPC error for a call that is rejected before it could be delegated, and
// counts the call as a request of the given kind.
func (k *KV) Reject(kind kvpb.RequestKind, resp *kvpb.Response) error {
	k.cfg.Metrics.received(kind)
	k.cfg.Metrics.responded(resp.Code)
	return statusOf(resp)
}

const storeMethods = "/holdfast.store.v1.Store/"

func isStoreMethod(method string) bool { return strings.HasPrefix(method, storeMethods) }

// A failed call of the Store service has this trailer if it has certainly changed nothing.
const (
	OutcomeKey        = "holdfast-outcome"
	OutcomeNotApplied = "not-applied"
)

// reportOutcome sets the trailer for a call that was not applied. The clients of the Store service
// do not have the definition of the Response that the error carries.
func reportOutcome(ctx context.Context, err error) {
	resp, code := responseOf(err), status.Code(err)
	denied := code == codes.PermissionDenied || code == codes.Unauthenticated
	if resp != nil && resp.Code != kvpb.Code_OUTCOME_UNKNOWN || resp == nil && denied {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(OutcomeKey, OutcomeNotApplied)) // it fails if the client is gone
	}
}
