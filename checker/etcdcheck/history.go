package etcdcheck

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// History is what the clients of a keyspace have recorded. Nobody else may have written to it.
type History struct {
	// Start is the keyspace before the first call.
	Start   *etcdmodel.Model
	Calls   []Call
	Watches []Watch
	Leases  []Lease
	// Compacted is the highest revision whose compaction was requested.
	Compacted int64
	// NestedHeaders also compares the headers inside the responses of transactions. etcd promises
	// nothing about them, and its versions differ.
	NestedHeaders bool
}

// Call is a range, a put or a transaction.
type Call struct {
	// ID is how findings refer to the call.
	ID      int
	Op      *etcdpb.RequestOp
	Outcome history.Outcome
	// Response is set if the outcome is OK.
	Response *etcdpb.ResponseOp
}

// Watch is what one watch has received.
type Watch struct {
	// The start revision of Request is ignored.
	Request *etcdpb.WatchCreateRequest
	Spans   []Span
	// Compacted is the highest revision with which the watch was canceled as compacted, or 0.
	Compacted int64
}

// Span has the events of a response, which claims that they are all from First to Last. A span
// without events is a progress notification.
type Span struct {
	ID          int
	First, Last int64
	Events      []*etcdpb.Event
	Arrived     time.Time
}

// Lease is a lease that nobody revokes.
type Lease struct {
	ID, TTL int64
	// Renewed is when the call was sent that has last prolonged the lease. The lease must outlive
	// that by MinLifetime.
	Renewed     time.Time
	MinLifetime time.Duration
	// Lost is when a renewal has shown that the lease had ended, or zero.
	Lost time.Time
	// Calls are the IDs of those two calls.
	Calls []int
}

// Finding is a violation.
type Finding struct {
	// Aspect is the same for all findings of a kind, such as "watch/went-back".
	Aspect, Message string
	// IDs are those of the calls and spans that show it.
	IDs []int
	// Missed is the revision of an event that a watch has not received, or 0.
	Missed int64
}

// Result is the result of Check.
type Result struct {
	// Findings has the first finding of each aspect.
	Findings []Finding
	// Model has executed the writes, up to the first revision that nothing explains.
	Model *etcdmodel.Model
	// Unchecked counts the responses with a later revision.
	Unchecked int
	// These count what was compared with the model.
	Ranges, Events, Expiries, WritesWithoutResponse int
}

// Header returns the header of a response.
func Header(response *etcdpb.ResponseOp) *etcdpb.ResponseHeader {
	switch {
	case response.GetResponseRange() != nil:
		return response.ResponseRange.Header
	case response.GetResponsePut() != nil:
		return response.ResponsePut.Header
	case response.GetResponseDeleteRange() != nil:
		return response.ResponseDeleteRange.Header
	}
	return response.GetResponseTxn().GetHeader()
}

func (c *Call) revision() int64 { return Header(c.Response).GetRevision() }

// firstPut returns the put with which a write begins, or nil for a range.
func (c *Call) firstPut() *etcdpb.PutRequest {
	if txn := c.Op.RequestTxn; txn != nil {
		return txn.Success[0].RequestPut
	}
	return c.Op.RequestPut
}

// seesAll reports whether a watch receives every change.
func (w *Watch) seesAll() bool {
	return string(w.Request.Key) == "\x00" && string(w.Request.RangeEnd) == "\x00" && len(w.Request.Filters) == 0
}
