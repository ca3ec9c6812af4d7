package etcd

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// ErrLoading means that a keyspace cannot be exported, because it is being loaded.
var ErrLoading = errors.New("the keyspace is being imported or restored")

// exportAttempts bounds how often an export starts, if it loses the node that it reads from.
const exportAttempts = 3

// Export makes etcd's snapshot file of a keyspace, at a revision that it had during the call
// (GATE-7). Only the partition of the keyspace takes part. The caller must close the result.
func Export(ctx context.Context, c *client.Client, name string, scratch snapfile.Scratch, progress snapfile.Progress) (*snapfile.Snapshot, error) {
	source := func(add func(*etcdpb.Record) error) error {
		x := exporter{client: c, name: name, add: add}
		return x.run(ctx)
	}
	for attempt := 1; ; attempt++ {
		s, err := snapfile.Build(ctx, scratch, source, progress)
		if !errors.Is(err, client.ErrSnapshotGone) || attempt == exportAttempts || ctx.Err() != nil {
			return s, err
		}
	}
}

// exporter is one attempt to read the records of a keyspace.
type exporter struct {
	client *client.Client
	name   string
	add    func(*etcdpb.Record) error
}

func (x *exporter) run(ctx context.Context) error {
	// A view leaves out a keyspace that is loading or was never written to, so those are found here.
	reply, err := Send(ctx, x.client, x.name, &etcdpb.Query{Summary: true})
	if err != nil {
		return err
	}
	switch s := reply.Summaries[0]; {
	case s.Loading:
		return ErrLoading
	case s.Keys == 0 && s.Leases == 0:
		return x.addRecord(ctx, &etcdpb.Record{Revision: s.Revision})
	}
	view, err := x.client.SnapshotPartition(ctx, []byte(x.name))
	if err != nil {
		return err
	}
	defer view.Close()
	records, err := x.addView(ctx, view)
	if err == nil && records == 0 {
		return fmt.Errorf("%w: the keyspace was being replaced", client.ErrSnapshotGone)
	}
	return err
}

// addView adds the records that a view of the partition has of the keyspace, and counts them.
func (x *exporter) addView(ctx context.Context, view *client.Snapshot) (records int, _ error) {
	page := client.SnapshotPage{Partition: view.Parts()[0].Partition, Keyspaces: true, From: keyspace.BeforeExported(x.name)}
	for {
		pairs, more, err := view.Page(ctx, page)
		if err != nil {
			return records, fmt.Errorf("%w: %w", client.ErrSnapshotGone, err)
		}
		for _, p := range pairs {
			if keyspace.NameOf(p.Key) != x.name {
				return records, nil
			}
			record := &etcdpb.Record{}
			if err := proto.Unmarshal(p.Value, record); err != nil {
				return records, err
			}
			if err := x.addRecord(ctx, record); err != nil {
				return records, err
			}
			records++
			page.From = p.Key
		}
		if !more {
			return records, nil
		}
	}
}

func (x *exporter) addRecord(ctx context.Context, r *etcdpb.Record) error {
	if err := x.add(r); err != nil || r.Revision == 0 {
		return err
	}
	return x.addDeletions(ctx, r.Revision)
}

// addDeletions adds the keys that the snapshot's revision has deleted, since etcd lets a watch
// start at that revision.
func (x *exporter) addDeletions(ctx context.Context, revision int64) error {
	for from := (&etcdpb.Position{Revision: revision}); from.GetRevision() == revision; {
		// If the revision has been compacted in the meantime, the reply is empty. Clients have then
		// seen later ones, and must not resume their watches on this snapshot anyway.
		reply, err := Send(ctx, x.client, x.name, &etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: from}})
		if err != nil {
			return err
		}
		for _, e := range reply.Events {
			if e.Type != etcdpb.Event_DELETE || e.Kv.ModRevision != revision {
				continue
			}
			if err := x.add(&etcdpb.Record{Deleted: e.Kv}); err != nil {
				return err
			}
		}
		from = reply.Next
	}
	return nil
}
