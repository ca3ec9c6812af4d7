package etcdapi

import (
	"fmt"
	"strings"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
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

// enlarge takes some transactions beyond etcd's default limits. A large value is in the branch that
// is not executed, so it goes through the log, but does not slow down the rest of the run.
func (c *crowdClient) enlarge(txn *etcdpb.TxnRequest) {
	s := c.draw.Rand
	switch {
	case s.IntN(8) != 0:
	case s.IntN(4) != 0 || c.sentLarge.Swap(true):
		c.draw.Widen(txn)
	default:
		large := &etcdpb.PutRequest{Key: []byte("absent"), Value: make([]byte, bounds.PortableCommand)}
		txn.Failure = append(txn.Failure, &etcdpb.RequestOp{RequestPut: large})
	}
}

// checkLimits requires that the node of the last call has applied its own limits to a transaction.
// It reports whether the call was refused for its size.
func (c *crowdClient) checkLimits(txn *etcdpb.TxnRequest, err error) (refused bool) {
	limits := etcdLimits(c.run, c.run.Cluster.Node(c.node))
	size := proto.Size(txn)
	width := etcdmodel.Width(txn)
	raised := size > bounds.DefaultRequest || width > bounds.DefaultTxnOps
	var correct bool
	switch text := status.Convert(err).Message(); {
	case err == nil:
		correct = size <= limits.Bytes && width <= limits.TxnOps
		if raised {
			c.run.Count("etcd requests beyond the default limits", 1)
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
		c.violate("limits", "a node with the limits %+v answered %d bytes and %d operations with the error %v", limits, size, width, err)
	}
	return err != nil
}
