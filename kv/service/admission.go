package service

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// LargeBytes is the size from which requests and responses are counted by their bytes. Smaller
	// ones are bounded by their number.
	LargeBytes = 1 << 10
	// OpBytes is the approximate memory of an operation without its content.
	OpBytes = 160
	// hugeBytes is the size from which the response to a read is dropped when the node is full,
	// even if its client has read all other responses. It is more than one value.
	hugeBytes = 2 << 20
	// resultBuffers times Admission.MaxUnsent may wait for one client before the results of its
	// writes are dropped. The limit is higher than that for reads, because a write costs more to
	// repeat.
	resultBuffers = 4
)

var (
	// ErrOverloaded means that there is no memory for a request, or for a result without effects.
	ErrOverloaded = Errorf(Overloaded, "too much data in flight on this node: retry later")
	// ErrResultDropped means that there is no memory for the result of a write.
	ErrResultDropped = Errorf(Unknown, "too much data in flight on this node to return the result")
	// ErrCongested means that the response to a read would wait in its connection for too long.
	ErrCongested = Errorf(Overloaded, "the connection is too busy to deliver the response in time: read less, or retry later")
)

// Admission applies the limits of one front end to its requests, and counts them (GRPC-10).
type Admission struct {
	Budget *Budget
	// MaxUnsent is the size of the responses that a client may leave unread before its reads are
	// rejected.
	MaxUnsent int
	// Timeout bounds a request that has no earlier deadline.
	Timeout time.Duration
	// Metrics may be nil.
	Metrics *Metrics
	// Drains is set for a FrontEnd whose calls are executed until its Drain returns. Those that
	// cross its request to go elsewhere then do not fail.
	Drains bool
}

// Conn is the connection that carries a request.
type Conn interface {
	// Enqueue reports whether a response is likely to arrive before the deadline of its call. If so,
	// AddUnsent must follow.
	Enqueue(bytes int) bool
	// AddUnsent charges the Budget for a response until it has been written.
	AddUnsent(bytes int)
	// Unsent returns the size of the responses that have not been written yet.
	Unsent() int
	// Disconnected reports whether the connection is closed. That tells a client that has lost its
	// connection from one that has canceled a call.
	Disconnected() bool
	// Address returns where the client has connected from.
	Address() string
}

// Request describes a request to an Admission.
type Request struct {
	// Kind names the request in the metrics, and says whether it may change anything.
	Kind kvpb.RequestKind
	// Bytes is its approximate memory.
	Bytes int
	// Wait is how much longer than other requests it may take.
	Wait time.Duration
}

// Result describes the response to a request.
type Result struct {
	Code kvpb.Code
	// Bytes is the size of its keys and values.
	Bytes int
}

// ReadOnly reports whether requests of a kind change nothing, so that their responses may be
// dropped.
func ReadOnly(kind kvpb.RequestKind) bool {
	switch kind {
	case kvpb.RequestKind_READ, kvpb.RequestKind_TABLE, kvpb.RequestKind_WATCH,
		kvpb.RequestKind_SCAN, kvpb.RequestKind_SNAPSHOT_SCAN, kvpb.RequestKind_LIST_LEASES,
		kvpb.RequestKind_RANGE, kvpb.RequestKind_RANGE_NEXT, kvpb.RequestKind_RANGE_CHECK,
		kvpb.RequestKind_KEYSPACE_READ, kvpb.RequestKind_KEYSPACE_WAIT:
		return true
	}
	return false
}

// Run admits a request, calls execute with its time limit, and counts it. It returns nil if the
// response that execute has built may be sent, and otherwise the error to send instead. execute
// must charge the Budget for the request, since it knows how long that is held.
func (a *Admission) Run(ctx context.Context, conn Conn, req Request, execute func(context.Context) Result) *Error {
	begin := time.Now()
	code, err := a.run(ctx, conn, req, execute)
	if err != nil {
		code = err.ResponseCode()
	}
	a.Metrics.Count(req.Kind, code)
	if req.Wait == 0 { // waiting on purpose must not count as latency
		a.Metrics.Latency(req.Kind, time.Since(begin))
	}
	return err
}

func (a *Admission) run(ctx context.Context, conn Conn, req Request, execute func(context.Context) Result) (kvpb.Code, *Error) {
	readOnly := ReadOnly(req.Kind)
	if a.LacksMemoryFor(req.Kind, req.Bytes) || readOnly && conn.Unsent() > a.MaxUnsent {
		return 0, ErrOverloaded
	}
	bounded, limit := ctx, a.Timeout+req.Wait
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > limit {
		var cancel context.CancelFunc
		bounded, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	res := execute(bounded)
	if res.Bytes < LargeBytes {
		return res.Code, nil
	}
	unsent := conn.Unsent()
	if readOnly && (a.Budget.Full() || a.Crowded(res.Bytes, unsent)) || a.LacksRoomFor(readOnly, res.Bytes, unsent) {
		return 0, Dropped(readOnly, res.Code)
	}
	if ctx.Err() != nil { // the response to a call that its client has abandoned is never written
		return res.Code, nil
	}
	if readOnly && !conn.Enqueue(res.Bytes) {
		return 0, ErrCongested
	}
	conn.AddUnsent(res.Bytes)
	return res.Code, nil
}

// Reject counts a request that fails before it is admitted, and returns its error.
func (a *Admission) Reject(kind kvpb.RequestKind, err *Error) error {
	a.Metrics.Count(kind, err.ResponseCode())
	return err
}

// LacksMemoryFor reports whether there is no memory for a request. Small writes and requests for
// the routing table are always accepted.
func (a *Admission) LacksMemoryFor(kind kvpb.RequestKind, bytes int) bool {
	return a.Budget.reclaimIfFull() && (bytes >= LargeBytes || ReadOnly(kind) && kind != kvpb.RequestKind_TABLE)
}

// Crowded reports whether the response to a read must be dropped, because the unsent responses to
// its client leave no room for it.
func (a *Admission) Crowded(bytes, unsent int) bool {
	return unsent > 0 && (unsent+bytes > 2*a.MaxUnsent || a.Budget.Full())
}

// LacksRoomFor reports whether a response must be dropped although its request was admitted: a
// small request can have a large result.
func (a *Admission) LacksRoomFor(readOnly bool, bytes, unsent int) bool {
	overfull := a.Budget.Bytes() > a.Budget.responseLimit()
	if readOnly {
		return bytes >= hugeBytes && overfull
	}
	return bytes >= LargeBytes && (unsent > resultBuffers*a.MaxUnsent || overfull)
}

// Dropped returns the error that replaces a response for which there is no memory. A write that was
// applied cannot be reported as not applied.
func Dropped(readOnly bool, code kvpb.Code) *Error {
	if readOnly || code == kvpb.Code_CONDITION_FAILED {
		return ErrOverloaded
	}
	return ErrResultDropped
}
