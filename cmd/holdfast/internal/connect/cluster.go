package connect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// attemptTimeout bounds one request to one node, and retryPause follows each failed attempt.
	attemptTimeout = 5 * time.Second
	retryPause     = 100 * time.Millisecond
)

// Cluster sends an operator's requests to the endpoints, which forward them to the leaders of
// partitions.
type Cluster struct {
	Table *kvpb.RoutingTable
	// nodes are tried in turn, beginning with the node that responded last.
	nodes   []kvpb.KVClient
	current int
	timeout time.Duration
}

// WithCluster connects to a cluster for the duration of use. what names the task in errors.
func (o *Options) WithCluster(ctx context.Context, what string, use func(*Cluster) error) error {
	c := &Cluster{timeout: o.Timeout}
	for _, address := range o.Endpoints {
		conn, err := Node(ctx, address)
		if err != nil {
			return err
		}
		defer conn.Close()
		c.nodes = append(c.nodes, kvpb.NewKVClient(conn))
	}
	resp, err := c.Do(ctx, what, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})
	if err != nil {
		return err
	}
	c.Table = resp.Table
	return use(c)
}

// Partitions returns the numbers of all partitions. An unsharded cluster has only partition 0.
func (c *Cluster) Partitions() []uint64 {
	all := []uint64{0}
	if n := c.Table.GetPartitions(); n > 0 {
		all = make([]uint64, n)
		for i := range all {
			all[i] = uint64(i + 1)
		}
	}
	return all
}

// Do repeats an idempotent request until it succeeds or is rejected. what names it in errors.
func (c *Cluster) Do(ctx context.Context, what string, req *kvpb.Request) (*kvpb.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	req.ClusterId = c.Table.GetClusterId()
	why := "no response"
	for ; ; c.current = (c.current + 1) % len(c.nodes) {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		resp, err := c.nodes[c.current].Do(attempt, req)
		cancel()
		switch {
		case dial.Refused(err):
			return nil, exit.With(exit.Denied, errors.New(Cause(err)), "use the certificate of an operator: --tls-dir")
		case err != nil:
			if ctx.Err() == nil {
				why = Cause(err)
			}
		case resp.Code == kvpb.Code_OK:
			return resp, nil
		case resp.Code == kvpb.Code_INVALID || resp.Code == kvpb.Code_WRONG_CLUSTER:
			return nil, rejected(resp, what)
		default:
			why = resp.Message
		}
		if !sleep.For(ctx, retryPause) {
			if req.Kind == kvpb.RequestKind_WRITE {
				return nil, exit.With(exit.Unknown, fmt.Errorf("%s: %s", what, why), "repeat the command, which is safe")
			}
			return nil, exit.With(exit.NotApplied, fmt.Errorf("%s: %s", what, why), outcome.ReachableHint)
		}
	}
}

func rejected(resp *kvpb.Response, what string) error {
	// Older nodes do not know the request, or have no permission rule for it.
	if resp.RejectionReason() == kvpb.Reason_UNSUPPORTED_REQUEST {
		return exit.With(exit.Denied, errors.New("a node runs a version that cannot "+what), "upgrade all nodes")
	}
	return exit.With(exit.Denied, errors.New(resp.Message), "")
}
