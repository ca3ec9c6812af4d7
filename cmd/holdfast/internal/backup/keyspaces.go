package backup

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

func decodeRecord(e *backup.Entry) (*etcdpb.Record, error) {
	record := &etcdpb.Record{}
	if err := proto.Unmarshal(e.Value, record); err != nil {
		return nil, fmt.Errorf("the record %.100q of a keyspace is invalid: %w", e.Key, err)
	}
	return record, nil
}

// count verifies a record of a keyspace, and counts it. Each keyspace has one with its revision.
func (r *restored) count(e *backup.Entry) error {
	record, err := decodeRecord(e)
	r.countRecord(keyspace.NameOf(e.Key), record)
	return err
}

// countRecord counts a record that goes into the keyspace with a name.
func (r *restored) countRecord(name string, record *etcdpb.Record) {
	if r.storedSizes == nil {
		r.storedSizes = map[string]int64{}
	}
	r.storedSizes[name] += keyspaces.StoredSize(record)
	if record.GetQuota() != 0 || record.GetRetentionMs() != 0 {
		r.hasKeyspaceSettings = true
	}
	r.largestValue = max(r.largestValue, len(record.GetKv().GetValue()))
	switch {
	case record.GetKv() != nil:
		r.KeyspaceKeys++
	case record.GetRevision() != 0:
		r.Keyspaces++
	}
}

// andKeyspaces continues a sentence about the keys. It is empty if there are no keyspaces.
func (r *restored) andKeyspaces() string {
	if r.Keyspaces == 0 {
		return ""
	}
	return ", and " + plural.Of(r.Keyspaces, "keyspace") + " with " + style.CountOf(r.KeyspaceKeys, "key")
}

// checkKeyspaceLevel returns an error if the backup has keyspaces that the cluster cannot take.
func (r *restoration) checkKeyspaceLevel(ctx context.Context) error {
	if r.result.Keyspaces == 0 {
		return nil
	}
	t, err := r.target(ctx)
	if err != nil {
		return err
	}
	if t.level == feature.LevelKeyspaces && r.result.hasKeyspaceSettings {
		r.warn("the cluster has feature level %d, so the quotas and retention times of keyspaces are not restored: "+
			"set them again after `holdfast cluster upgrade`", t.level)
	}
	if t.level >= feature.LevelKeyspaces {
		return keyspaces.CheckValueSize(r.result.largestValue, t.level)
	}
	return rejection(fmt.Sprintf("the backup has %s of etcd's API, which requires feature level %d, and the cluster has level %d",
		plural.Of(r.result.Keyspaces, "keyspace"), feature.LevelKeyspaces, max(t.level, feature.LevelFirst)), upgradeHint)
}

// checkKeyspaceRoom returns an error if a keyspace does not fit into a cluster that is in use.
func (r *restoration) checkKeyspaceRoom(ctx context.Context, replace bool) error {
	if r.result.Keyspaces == 0 {
		return nil
	}
	t, err := r.target(ctx)
	if err != nil {
		return err
	}
	return keyspaces.CheckRoom(ctx, r.streams, &r.Options, t.reports, r.result.storedSizes, replace)
}

// restoreKeyspaces writes the keyspaces into a new cluster. The end of the restore finishes their
// loads. Those have the ID of the restore, so a resumed restore keeps what they have.
func (r *restoration) restoreKeyspaces(ctx context.Context, to *client.Restore) error {
	return r.loadKeyspaces(ctx, keyspaces.Loader{Restore: to.Keyspace, ID: uint64(r.result.ID)}, func(l *keyspaces.Loader) error { return l.Flush(ctx) })
}

// replaceKeyspaces writes the keyspaces into a cluster that is in use.
func (r *restoration) replaceKeyspaces(ctx context.Context) error {
	return r.loadKeyspaces(ctx, keyspaces.Loader{Client: r.client, Replace: true, RaiseRevision: true}, func(l *keyspaces.Loader) error {
		_, err := l.Finish(ctx)
		return err
	})
}

// loadKeyspaces gives the records of each keyspace to a copy of template, and then calls end.
func (r *restoration) loadKeyspaces(ctx context.Context, template keyspaces.Loader, end func(*keyspaces.Loader) error) (err error) {
	if r.result.Keyspaces == 0 {
		return nil
	}
	progress := r.newKeyspaceProgress()
	defer progress.End()
	var l keyspaces.Loader
	defer func() {
		if err != nil && l.Name != "" {
			err = fmt.Errorf("keyspace %s: %w", l.Name, err)
		}
		if err != nil && l.Begun() && l.Client != nil {
			progress.End()
			r.streams.Talk("%s", l.Abandon(ctx))
		}
	}()
	for e, err := range r.from.entries(ctx, false) {
		if err != nil {
			return err
		}
		if !e.InKeyspace() {
			continue
		}
		if name := keyspace.NameOf(e.Key); name != l.Name {
			if l.Name != "" {
				if err := end(&l); err != nil {
					return err
				}
			}
			l = template
			l.Name = name
		}
		record, err := decodeRecord(&e)
		if err != nil {
			return err
		}
		if err := l.Add(ctx, record); err != nil {
			return err
		}
		progress.count(record)
	}
	return end(&l)
}

// keyspaceProgress shows how many keys of keyspaces have been restored.
type keyspaceProgress struct {
	*style.Live
	keys, total int
	began       time.Time
}

func (r *restoration) newKeyspaceProgress() *keyspaceProgress {
	return &keyspaceProgress{Live: r.streams.Live(), total: r.result.KeyspaceKeys, began: time.Now()}
}

func (p *keyspaceProgress) count(record *etcdpb.Record) {
	if record.Kv != nil {
		p.keys++
	}
	if p.keys%restoreKeys == 1 && time.Since(p.began) > time.Second {
		p.Show("", fmt.Sprintf("restored %s of %s in keyspaces", style.Count(int64(p.keys)), style.CountOf(p.total, "key")))
	}
}
