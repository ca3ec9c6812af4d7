package etcdapi

import (
	"fmt"
	"strings"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	bounds "github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// etcdLimits returns the settings of a node, which differ from those of the others.
func etcdLimits(r *inprocess.Run, n *inprocess.Node) etcd.RequestLimits {
	s := r.Stream(fmt.Sprint("etcd limits ", n.IP))
	return etcd.RequestLimits{
		Bytes:  plan.Pick(s, bounds.DefaultRequest, 2<<20, 4<<20),
		TxnOps: plan.Pick(s, bounds.DefaultTxnOps, 160, bounds.MaxTxnOps),
	}
}

// enlarge takes some transactions beyond etcd's default limits.
func (e *etcdClients) enlarge(txn *etcdpb.TxnRequest) {
	if txn == nil || e.sizes.IntN(8) != 0 {
		return
	}
	if e.sentLarge || e.sizes.IntN(4) != 0 {
		etcdmodel.Generator{Rand: e.sizes}.Widen(txn)
		return
	}
	// The value of a comparison goes through the log, but does not slow down the rest of the run.
	e.sentLarge = true
	txn.Compare = append(txn.Compare, &etcdpb.Compare{Key: []byte("absent"), Value: make([]byte, bounds.PortableCommand)})
}

// checkLimits requires that the node of the last call has applied its own limits to a transaction.
// It reports whether the call was refused for its size, which the model knows nothing about.
func (e *etcdClients) checkLimits(txn *etcdpb.TxnRequest, err error) (refused bool) {
	limits := etcdLimits(e.run, e.node)
	size := proto.Size(txn)
	width := etcdmodel.Width(txn)
	raised := size > bounds.DefaultRequest || width > bounds.DefaultTxnOps
	var correct bool
	switch text := status.Convert(err).Message(); {
	case err == nil:
		correct = size <= limits.Bytes && width <= limits.TxnOps
		if raised {
			e.run.Count("etcd requests beyond the default limits", 1)
		}
	case text == "etcdserver: request is too large":
		correct = size > limits.Bytes
	case failedWith(err, etcdpb.Failure_TOO_MANY_OPS):
		correct = width > limits.TxnOps
	case strings.Contains(text, "needs feature level 9"):
		correct = raised
	default:
		return false
	}
	if !correct {
		e.run.Report(verdict.Violationf(Oracle, "limits", "a node with the limits %+v answered %d bytes and %d operations with the error %v", limits, size, width, err))
	}
	return err != nil
}
