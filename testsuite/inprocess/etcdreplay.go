package inprocess

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/dialog"
	"github.com/holdfastdb/holdfast/testsuite/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/model/etcdmodel"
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
		req := &etcdpb.RangeRequest{Key: []byte(shortLivedKeys), RangeEnd: []byte(dialog.PrefixEnd(shortLivedKeys)), CountOnly: true}
		if err := c.endpoints.insist(ctx, etcdtest.Range, req, left); err != nil {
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
	if m := c.replay(); m != nil {
		c.snapshots.compare(m)
		c.compare(m)
		c.run.histories = append(c.run.histories, keyspaceHistory{crowdedKeyspace, []*etcdmodel.Model{m}, c.seenBefore})
	}
	return c.snapshots.moveBack(ctx)
}

// replay executes the writes in the order in which the recorder has seen them. It returns nil after
// a violation.
func (c *etcdCrowd) replay() *etcdmodel.Model {
	m := etcdmodel.New(0)
	for _, l := range c.leases {
		m.Apply(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: l.id, TTL: l.ttl}})
	}
	c.recorder.mu.Lock()
	defer c.recorder.mu.Unlock()
	for _, span := range c.recorder.spans {
		for _, e := range span.events {
			if e.Kv.ModRevision <= m.Revision() {
				continue
			}
			if err := c.explain(m, e, span.arrived); err != nil {
				c.violate("history", "after revision %d, a watch received {%v}: %v", m.Revision(), e, err)
				return nil
			}
		}
	}
	return m
}

// explain executes what has caused the first event of a revision. Every write begins with a put, so
// a deletion is the end of a lease.
func (c *etcdCrowd) explain(m *etcdmodel.Model, e *etcdpb.Event, arrived time.Time) error {
	if e.Kv.ModRevision != m.Revision()+1 {
		return errors.New("it has skipped a revision")
	}
	if e.Type == etcdpb.Event_DELETE {
		at := slices.IndexFunc(c.leases, func(l *crowdLease) bool { return string(e.Kv.Key) == fmt.Sprint(shortLivedKeys, l.id) })
		if at < 0 {
			return errors.New("the key has no lease that can expire")
		}
		c.leases[at].sawLoss(arrived)
		m.Apply(&etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: c.leases[at].id}})
		c.run.Count("etcd leases expired", 1)
		return nil
	}
	w := c.writes[string(e.Kv.Value)]
	switch {
	case w == nil:
		return errors.New("no client has written that")
	case w.executed:
		return errors.New("the write was applied twice")
	case etcdOutcome(w.err) == history.Failed:
		return fmt.Errorf("the write had failed with: %w", w.err)
	}
	w.executed = true
	want := w.request.Response(w.request.Execute(m))
	if w.err != nil {
		c.run.Count("etcd writes that were applied without a response", 1)
	} else if !proto.Equal(want, etcddialog.WithoutVariables(w.response)) {
		return fmt.Errorf("{%v} returned {%v}, and the model {%v}", w.request.Command, w.response, want)
	}
	return nil
}

// compare checks the calls, the leases and the watches against the result of replay.
func (c *etcdCrowd) compare(m *etcdmodel.Model) {
	for _, w := range c.writes {
		if w.err == nil && !w.executed {
			c.violate("lost", "{%v} returned {%v}, but is not in the history", w.request.Command, w.response)
		}
	}
	for _, r := range c.ranges {
		req := r.request.Query
		req.Page.Revision = r.response.GetHeader().GetRevision()
		reply := m.Query(req)
		reply.Revision = req.Page.Revision
		if want := r.request.Response(reply); !proto.Equal(want, etcddialog.WithoutVariables(r.response)) {
			c.violate("range", "{%v} returned {%v}, and the model {%v}", req.Page, r.response, want)
		}
	}
	c.run.Count("concurrent etcd ranges checked", int64(len(c.ranges)))
	for _, l := range c.leases {
		least := clients.MinLifetime(c.run.Plan, time.Duration(l.ttl)*time.Second)
		if lived := l.lost.Sub(l.renewed); !l.lost.IsZero() && lived < least {
			c.violate("lease", "lease %d with a TTL of %d s had ended %v after a successful renewal was sent", l.id, l.ttl, lived)
		}
	}
	m.Apply(&etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: c.compacted}})
	for _, w := range append(c.watches, c.recorder) {
		if err := w.compare(m); err != nil {
			c.violate("watch", "%v", err)
		}
		w.mu.Lock()
		if w.compacted > c.compacted {
			c.violate("watch", "a watch was canceled as compacted at revision %d, but nobody has compacted beyond %d", w.compacted, c.compacted)
		}
		w.mu.Unlock()
	}
}
