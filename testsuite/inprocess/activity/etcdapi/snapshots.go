package etcdapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// snapshotJob saves snapshots of a crowd's keyspace, as a backup job for etcd does.
type snapshotJob struct {
	crowd  *etcdCrowd
	random *rand.Rand
	// saved has the records of each snapshot.
	saved [][]*etcdpb.Record
}

// work saves a few snapshots during the faults, and one while the healed crowd is busiest.
func (j *snapshotJob) work(ctx context.Context) {
	r := j.crowd.run
	for healed := false; !healed && sleep.For(ctx, plan.Between(j.random, time.Millisecond, time.Millisecond+r.Plan.HealAt/2)); {
		healed = r.Now() >= r.Plan.HealAt
		attempt, cancel := context.WithTimeout(ctx, plan.Pick(j.random, inprocess.EtcdPatience, inprocess.EtcdPatience, 20*inprocess.CalmLink.Delay))
		_ = j.save(attempt) // Faults explain an error, and finish requires a success.
		cancel()
	}
}

func (j *snapshotJob) save(ctx context.Context) error {
	c := j.crowd
	node := 1 + j.random.IntN(len(c.endpoints))
	port := c.endpoints[node-1]
	port.JSON = j.random.IntN(3) == 0
	least := c.seenBefore(time.Now())
	file, err := port.SaveSnapshot(ctx)
	c.run.NoteEtcdCall(etcdtest.Snapshot, port.JSON, err == nil)
	if err != nil {
		return err
	}
	records, err := etcdtest.ReadSnapshot(file)
	switch {
	case err != nil:
		c.violate("snapshot", "a node has sent a snapshot that cannot be read: %v", err)
		return err
	case records[0].Revision < least && c.run.HasLogged(fmt.Sprintf(staleWarning, node, CrowdedKeyspace, records[0].Revision)):
		err = errors.New("the snapshot is stale, as its node has warned")
	case records[0].Revision < least:
		c.violate("snapshot", "a snapshot has revision %d, after a client had seen %d", records[0].Revision, least)
	}
	j.saved = append(j.saved, records)
	return err
}

// staleWarning ends the line with which a node admits that a snapshot may be stale (GATE-7).
const staleWarning = `because no majority has responded" node=%d keyspace=%s revision=%d `

// saveLast requires that the healed cluster serves a snapshot.
func (j *snapshotJob) saveLast(ctx context.Context) error {
	return inprocess.Persist(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, inprocess.EtcdPatience)
		defer cancel()
		return j.save(ctx)
	})
}

// compare checks each snapshot against the model at its revision (GATE-7).
func (j *snapshotJob) compare(m *etcdmodel.Model) {
	c := j.crowd
	for _, records := range j.saved {
		revision := records[0].Revision
		var keys, deleted, wantDeleted []*etcdpb.KeyValue
		ttls := map[int64]int64{}
		for _, r := range records[1:] {
			switch {
			case r.Lease != nil:
				ttls[r.Lease.ID] = r.Lease.TTL
			case r.Kv != nil:
				keys = append(keys, r.Kv)
			default:
				deleted = append(deleted, r.Deleted)
			}
		}
		slices.SortFunc(keys, func(a, b *etcdpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
		if want := KeysAt(m, revision); !EqualMessages(keys, want) {
			c.violate("snapshot", "the snapshot of revision %d has %v, and the model %v", revision, keys, want)
		}
		for _, e := range m.Events(AllChanges(0), revision, revision) {
			if e.Type == etcdpb.Event_DELETE {
				wantDeleted = append(wantDeleted, e.Kv)
			}
		}
		if c.compacted <= revision && !EqualMessages(deleted, wantDeleted) {
			c.violate("snapshot", "the snapshot of revision %d has the deletions %v, and the model %v", revision, deleted, wantDeleted)
		}
		for _, l := range c.leases {
			if ttls[l.id] != l.ttl && slices.ContainsFunc(keys, func(kv *etcdpb.KeyValue) bool { return kv.Lease == l.id }) {
				c.violate("snapshot", "lease %d has a TTL of %d s, and of %d s in the snapshot of revision %d", l.id, l.ttl, ttls[l.id], revision)
			}
		}
		c.run.Count("keys of etcd snapshots checked", int64(len(keys)))
	}
}

// importedKeyspace gets a snapshot of the crowd's keyspace.
const importedKeyspace = "imported"

// moveBack imports one of the snapshots, and requires that an export returns the same.
func (j *snapshotJob) moveBack(ctx context.Context) error {
	own, err := j.crowd.run.Operator.DialUnlimited(ctx)
	if err != nil {
		return err
	}
	defer own.Close()
	want := plan.Pick(j.random, j.saved...)
	for _, r := range want {
		if r.Lease != nil {
			r.Lease.TTL += LastingTTL
		}
	}
	if err := j.load(ctx, own, want); err != nil {
		return fmt.Errorf("importing a snapshot: %w", err)
	}
	want = inExportOrder(want)
	var file bytes.Buffer
	err = inprocess.Persist(ctx, func(ctx context.Context) error {
		s, err := etcd.Export(ctx, own, importedKeyspace, snapfile.Scratch{}, nil)
		if err != nil {
			return err
		}
		defer s.Close()
		file.Reset()
		return s.Send(ctx, &file)
	})
	if err != nil {
		return fmt.Errorf("exporting a keyspace: %w", err)
	}
	got, err := etcdtest.ReadSnapshot(file.Bytes())
	atOlderLevel := !j.crowd.run.Plan.ReachesMaxLevel() && EqualMessages(got, loadedAtLevel8(want))
	if !EqualMessages(got, want) && !atOlderLevel {
		j.crowd.violate("snapshot", "the import of %v was exported as %v (%v)", want, got, err)
	}
	j.crowd.run.Count("etcd snapshots imported and exported", 1)
	return nil
}

// inExportOrder returns the records of a snapshot in the order of an export. A node's own replica
// knows the order within a revision. An export has the deletions first, and then the keys by name.
func inExportOrder(records []*etcdpb.Record) []*etcdpb.Record {
	revisionOf := func(r *etcdpb.Record) int64 { return max(r.Kv.GetModRevision(), r.Deleted.GetModRevision()) }
	return slices.SortedStableFunc(slices.Values(records), func(a, b *etcdpb.Record) int {
		return cmp.Or(cmp.Compare(revisionOf(a), revisionOf(b)), bytes.Compare(a.Kv.GetKey(), b.Kv.GetKey()))
	})
}

// loadedAtLevel8 returns what a load must keep at feature level 8, where it acts as in older
// programs: it drops the deletions, and takes a revision of its own.
func loadedAtLevel8(records []*etcdpb.Record) []*etcdpb.Record {
	kept := slices.DeleteFunc(slices.Clone(records), func(r *etcdpb.Record) bool { return r.Deleted != nil })
	kept[0] = &etcdpb.Record{Revision: max(kept[0].Revision, 2)}
	return kept
}

// load breaks off one load, and then completes another. A lost reply repeats its step.
func (j *snapshotJob) load(ctx context.Context, own *client.Client, records []*etcdpb.Record) error {
	send := func(c *etcdpb.Command) error {
		return inprocess.Persist(ctx, func(ctx context.Context) error { return inprocess.ErrorOf(etcd.Send(ctx, own, importedKeyspace, c)) })
	}
	if j.crowd.run.Plan.ReachesMaxLevel() {
		// A quota is rejected until this partition has followed the cluster to feature level 9.
		if err := send(&etcdpb.Command{Quota: new(int64)}); err != nil {
			return err
		}
	}
	cut := j.random.IntN(len(records))
	for _, step := range []*etcdpb.Load{
		{Id: 1, Step: etcdpb.Load_BEGIN},
		{Id: 1, Records: records[:cut]},
		{Id: 2, Step: etcdpb.Load_BEGIN},
		{Id: 2, Records: records[:cut]},
		{Id: 2, Records: records[cut:]},
		{Id: 2, Step: etcdpb.Load_FINISH},
	} {
		if err := send(&etcdpb.Command{Load: step}); err != nil {
			return err
		}
	}
	return nil
}
