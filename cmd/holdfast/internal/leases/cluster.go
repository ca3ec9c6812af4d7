package leases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	// attemptTimeout bounds one request to one node, and retryPause follows each failed attempt.
	attemptTimeout = 5 * time.Second
	retryPause     = 100 * time.Millisecond
)

// cluster sends requests to the endpoints, which forward them to the leaders of partitions.
type cluster struct {
	// nodes are tried in turn, beginning with the node that responded last.
	nodes   []kvpb.KVClient
	current int
	timeout time.Duration
	table   *kvpb.RoutingTable
}

// withCluster connects to a cluster for the duration of use.
func withCluster(ctx context.Context, o *connect.Options, use func(*cluster) error) error {
	c := &cluster{timeout: o.Timeout}
	for _, address := range o.Endpoints {
		conn, err := connect.Node(ctx, address)
		if err != nil {
			return err
		}
		defer conn.Close()
		c.nodes = append(c.nodes, kvpb.NewKVClient(conn))
	}
	resp, err := c.do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})
	if err != nil {
		return err
	}
	c.table = resp.Table
	return use(c)
}

// partitions returns the numbers of all partitions. An unsharded cluster has only partition 0.
func (c *cluster) partitions() []uint64 {
	all := []uint64{0}
	if n := c.table.GetPartitions(); n > 0 {
		all = make([]uint64, n)
		for i := range all {
			all[i] = uint64(i + 1)
		}
	}
	return all
}

// do repeats a request until it succeeds or is rejected. All requests here are idempotent.
func (c *cluster) do(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	req.ClusterId = c.table.GetClusterId()
	why := "no response"
	for ; ; c.current = (c.current + 1) % len(c.nodes) {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		resp, err := c.nodes[c.current].Do(attempt, req)
		cancel()
		switch {
		case dial.Refused(err):
			return nil, exit.With(exit.Denied, errors.New(connect.Cause(err)), "use the certificate of an operator: --tls-dir")
		case err != nil:
			if ctx.Err() == nil {
				why = connect.Cause(err)
			}
		case resp.Code == kvpb.Code_OK:
			return resp, nil
		case resp.Code == kvpb.Code_INVALID || resp.Code == kvpb.Code_WRONG_CLUSTER:
			return nil, rejected(resp)
		default:
			why = resp.Message
		}
		if !sleep.For(ctx, retryPause) {
			if req.Kind == kvpb.RequestKind_WRITE {
				return nil, exit.With(exit.Unknown, fmt.Errorf("revoke leases: %s", why), "repeat the command, which is safe")
			}
			return nil, exit.With(exit.NotApplied, fmt.Errorf("list leases: %s", why), outcome.ReachableHint)
		}
	}
}

func rejected(resp *kvpb.Response) error {
	// Older nodes do not know LIST_LEASES, or have no permission rule for it.
	if resp.RejectionReason() == kvpb.Reason_UNSUPPORTED_REQUEST {
		return exit.With(exit.Denied, errors.New("a node runs a version that cannot list leases"), "upgrade all nodes")
	}
	return exit.With(exit.Denied, errors.New(resp.Message), "")
}

// list calls page with the leases of a partition, one page at a time.
func (c *cluster) list(ctx context.Context, partition uint64, page func([]*kvpb.LeaseInfo) error) error {
	for after := uint64(0); ; {
		resp, err := c.do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_LIST_LEASES, Partition: partition, LeaseAfter: after})
		if err != nil || len(resp.Leases) == 0 {
			return err
		}
		after = resp.Leases[len(resp.Leases)-1].Id
		if err := page(resp.Leases); err != nil || !resp.More {
			return err
		}
	}
}

// revoke revokes leases in a partition.
func (c *cluster) revoke(ctx context.Context, partition uint64, leases []*kvpb.LeaseInfo) error {
	key := c.keyIn(partition)
	for some := range slices.Chunk(leases, machine.DefaultLimits().MaxOps) {
		req := &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Partition: partition}
		for _, l := range some {
			req.Ops = append(req.Ops, &kvpb.Op{Kind: kvpb.OpKind_END_LEASE, Key: key, Lease: l.Id})
		}
		if err := c.repeatWhileFound(ctx, req); err != nil {
			return err
		}
	}
	return nil
}

// repeatWhileFound repeats the revocations in a request until the keys of their leases are gone.
func (c *cluster) repeatWhileFound(ctx context.Context, req *kvpb.Request) error {
	for {
		resp, err := c.do(ctx, req)
		if err != nil || !slices.ContainsFunc(resp.Results, (*kvpb.OpResult).GetFound) {
			return err
		}
		sleep.For(ctx, machine.LeaseResolution) // if ctx has ended, the next attempt reports that
	}
}

// keyIn returns some key of a partition. An operation on a lease uses its key only for routing.
func (c *cluster) keyIn(partition uint64) []byte {
	for i := 0; ; i++ {
		key := fmt.Appendf(nil, "lease-%d", i)
		if partition == 0 || uint64(hashing.Partition(c.table.Seed, int(c.table.Partitions), key)) == partition {
			return key
		}
	}
}
