package etcdapi

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

// This file checks what an etcdCrowd has recorded.

// finish waits until the short leases have expired and the watches have caught up, and then
// compares everything with the model.
func (c *etcdCrowd) finish(ctx context.Context) error {
	if !c.run.Plan.ReachesMaxLevel() && c.seenBefore(time.Now()) == 0 {
		c.stop()
		return nil // The feature level may be too low for keyspaces.
	}
	// The calls must leave time for the rest, however slow the cluster is.
	defer time.AfterFunc(c.run.RecoveryBound()/8, c.stop).Stop()
	<-c.done
	if err := c.snapshots.saveLast(ctx); err != nil {
		return fmt.Errorf("saving a snapshot: %w", err)
	}
	left := &etcdpb.RangeResponse{}
	for {
		req := &etcdpb.RangeRequest{Key: []byte(ShortLivedKeys), RangeEnd: []byte(dialog.PrefixEnd(ShortLivedKeys)), CountOnly: true}
		if err := c.endpoints.Insist(ctx, etcdtest.Range, req, left); err != nil {
			return fmt.Errorf("waiting for leases to expire: %w", err)
		}
		if left.Count == 0 {
			break
		}
		sleep.For(ctx, 250*time.Millisecond)
	}
	for _, w := range append(c.watches, c.recorder) {
		if err := w.await(ctx, left.Header.Revision); err != nil {
			return err
		}
	}
	if m := c.check(); m != nil {
		c.snapshots.compare(m)
		m.Apply(&etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: c.compacted}})
		c.run.Histories = append(c.run.Histories, inprocess.KeyspaceHistory{Name: CrowdedKeyspace, Model: m, SeenBefore: c.seenBefore})
	}
	return c.snapshots.moveBack(ctx)
}

// check returns a model that has executed all writes, or nil after a violation.
func (c *etcdCrowd) check() *etcdmodel.Model {
	h := &etcdcheck.History{Start: etcdmodel.New(0), Calls: c.calls, Compacted: c.compacted, NestedHeaders: true}
	for _, w := range append([]*etcdWatch{c.recorder}, c.watches...) {
		h.Watches = append(h.Watches, w.received())
	}
	for _, l := range c.leases {
		least := clients.MinLifetime(c.run.Plan, time.Duration(l.ttl)*time.Second)
		h.Leases = append(h.Leases, etcdcheck.Lease{ID: l.id, TTL: l.ttl, Renewed: l.renewed, MinLifetime: least, Lost: l.lost})
	}
	result := etcdcheck.Check(h)
	for _, f := range result.Findings {
		c.violate(f.Aspect, "%s", f.Message)
	}
	if len(result.Findings) > 0 {
		return nil
	}
	if result.Unchecked > 0 { // The recorder has caught up with all calls.
		c.violate("history/lost", "%d responses have a revision beyond %d, at which the history ends", result.Unchecked, result.Model.Revision())
		return nil
	}
	c.run.Count("etcd leases expired", int64(result.Expiries))
	c.run.Count("etcd writes that were applied without a response", int64(result.WritesWithoutResponse))
	c.run.Count("concurrent etcd ranges checked", int64(result.Ranges))
	return result.Model
}
