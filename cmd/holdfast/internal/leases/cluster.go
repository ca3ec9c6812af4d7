package leases

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// listing names the first step of both commands in errors.
const listing = "list leases"

// cluster lists and revokes the leases of single partitions.
type cluster struct{ *connect.Cluster }

// list calls page with the leases of a partition, one page at a time.
func (c *cluster) list(ctx context.Context, partition uint64, page func([]*kvpb.LeaseInfo) error) error {
	for after := uint64(0); ; {
		resp, err := c.Do(ctx, listing, &kvpb.Request{Kind: kvpb.RequestKind_LIST_LEASES, Partition: partition, LeaseAfter: after})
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
		resp, err := c.Do(ctx, "revoke leases", req)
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
		if partition == 0 || uint64(hashing.Partition(c.Table.Seed, int(c.Table.Partitions), key)) == partition {
			return key
		}
	}
}
