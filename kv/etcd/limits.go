package etcd

import (
	"cmp"
	"fmt"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio/bridge"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	kib, mib = 1 << 10, 1 << 20
	// The lowest settings leave room for the requests that a node composes for its clients.
	minRequestBytes = 64 * kib
	minTxnOps       = 16
	// A transaction may have a comparison and two operations for each of RequestLimits.TxnOps. Without
	// their keys and values, they take up to txnOpBytes of memory, and about txnOpJSON bytes of JSON.
	txnOpBytes = 768
	txnOpJSON  = 256
)

// RequestLimits are etcd's --max-request-bytes and --max-txn-ops. They only decide what this node
// accepts from its clients, so nodes may differ. Each zero field means etcd's default.
type RequestLimits struct{ Bytes, TxnOps int }

func (l *RequestLimits) setDefaults() {
	l.Bytes = cmp.Or(l.Bytes, keyspace.DefaultRequest)
	l.TxnOps = cmp.Or(l.TxnOps, keyspace.DefaultTxnOps)
}

// Check returns an error if a limit is outside its bounds.
func (l RequestLimits) Check() error {
	l.setDefaults()
	if l.Bytes < minRequestBytes || l.Bytes > keyspace.MaxRequest {
		return fmt.Errorf("--etcd-max-request-bytes must be from %dKiB to %dMiB (%d), got %d", minRequestBytes/kib, keyspace.MaxRequest/mib, keyspace.MaxRequest, l.Bytes)
	}
	if l.TxnOps < minTxnOps || l.TxnOps > keyspace.MaxTxnOps {
		return fmt.Errorf("--etcd-max-txn-ops must be from %d to %d, got %d", minTxnOps, keyspace.MaxTxnOps, l.TxnOps)
	}
	return nil
}

// maxMessage bounds a message of a client. Like etcd, the server reads somewhat more than it
// accepts.
func (l RequestLimits) maxMessage() int { return l.Bytes + 512*kib }

// maxJSON bounds a JSON message, in which keys and values are base64.
func (l RequestLimits) maxJSON() int { return 2*l.maxMessage() + txnOpJSON*l.TxnOps }

// maxElements is intake.Limits.Elements. Nested transactions can have many more operations than
// TxnOps.
func (l RequestLimits) maxElements() int { return max(8*mib, txnOpBytes*l.TxnOps) }

var errLimitsNeedLevel = etcdError(codes.FailedPrecondition,
	"a request of more than 1.5 MiB or %d operations needs feature level %d: upgrade all nodes, and run `holdfast cluster upgrade`",
	keyspace.DefaultTxnOps, feature.LevelQuotas)

// exceedsLevel reports whether a request within this node's limits was rejected for those of the
// cluster's feature level. A leader of an older release only says that the request is invalid.
func exceedsLevel(size int, r reply, err error) bool {
	if err == nil {
		return r.Failure == etcdpb.Failure_TOO_MANY_OPS
	}
	failure := service.Classify(err, nil)
	return size > keyspace.PortableCommand && (failure.Code == service.Invalid || failure.Reason == kvpb.Reason_FEATURE_LEVEL_TOO_LOW)
}

// maxIntakeShares keeps the budgets of a keyspace large enough for thousands of calls.
const maxIntakeShares = 8

// intakeLimits returns the limits of each method, for one of a node's keyspaces. Watches and
// renewals have budgets of their own, so that other calls cannot starve them.
func intakeLimits(keyspaces int, l RequestLimits, heap service.Heap) func(fullMethod string) *intake.Limits {
	shares := min(keyspaces, maxIntakeShares)
	shareOf := func(open, buffered int) *intake.Budget {
		return &intake.Budget{Open: heap.Scale(open) / shares, Buffered: heap.Scale(buffered) / shares}
	}
	var (
		call = &intake.Limits{
			Budget: shareOf(256*mib, 128*mib), Call: 12 * kib, Message: l.maxMessage(), Queued: l.maxMessage(), Elements: l.maxElements(),
		}
		watch = &intake.Limits{
			Budget: shareOf(1024*mib, 32*mib), Streaming: true, Call: 32 * kib, Message: 64 * kib, Elements: 4 * kib,
		}
		keepAlive = &intake.Limits{
			Budget: shareOf(512*mib, 32*mib), Streaming: true, Call: 40 * kib, Message: 4 * kib, Elements: 4 * kib,
		}
	)
	// However small the share is, it has room for a few of the largest messages.
	call.Budget.Open = max(call.Budget.Open, 2*(call.Message+call.Elements))
	call.Budget.Buffered = max(call.Budget.Buffered, 4*call.Message)
	watch.Budget.Buffered = max(watch.Budget.Buffered, 4*bridge.MaxMessage, 4*watch.Message)
	keepAlive.Budget.Buffered = max(keepAlive.Budget.Buffered, 4*bridge.MaxMessage)
	// Calls that wait for a lock must leave room for the call that releases it (GATE-10).
	waiting := new(*call)
	waiting.Budget = &intake.Budget{Open: call.Budget.Open, Buffered: call.Budget.Buffered}
	others := map[string]*intake.Limits{
		"/" + watchMethod:                  watch,
		"/" + keepAliveMethod:              keepAlive,
		"/" + lockMethod:                   waiting,
		"/" + campaignMethod:               waiting,
		"/" + observeMethod:                waiting,
		bridge.Methods + "lock":            plainLimits(waiting),
		bridge.Methods + "campaign":        plainLimits(waiting),
		bridge.Methods + "observe":         plainLimits(waiting),
		bridge.Methods + "watch":           plainLimits(watch),
		bridge.Methods + "keepalive":       plainLimits(keepAlive),
		bridge.Methods + bridge.OtherClass: plainLimits(call),
	}
	return func(method string) *intake.Limits { return cmp.Or(others[method], call) }
}

// plainClasses are the ends of the gateway's paths that have a row in intakeLimits.
var plainClasses = []string{"watch", "keepalive", "lock", "campaign", "observe"}

// plainLimits returns the limits of the plain requests over HTTP/2 that share a budget with a kind
// of gRPC call. The gateway counts their messages itself.
func plainLimits(like *intake.Limits) *intake.Limits {
	return &intake.Limits{
		Budget: like.Budget, Streaming: true, Call: allowance + 48*kib, Message: bridge.MaxMessage,
		// Status 429 would claim that a request which has reached its handler was not applied.
		End: func(error) error { return errTimeout },
	}
}
