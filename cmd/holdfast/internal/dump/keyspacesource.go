package dump

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// keyspaceSource decides which records of a snapshot or a dump go into a keyspace. It reads once.
type keyspaceSource struct {
	importSource
	users *userImport
	importSummary
	// snapshot is the input if it is set, and dump otherwise.
	snapshot *snapfile.File
	dump     io.Reader

	leases int
	// fileRevision is the highest revision in the input. The keyspace begins at revision.
	revision, fileRevision int64
	largestValue           int
	storedSize             int64
	// known has the leases that have been seen so far.
	known    map[int64]leaseOrigin
	attached map[int64]leaseSize
}

// leaseSize is the number and the size of the keys of a lease.
type leaseSize struct{ keys, bytes int32 }

// leaseOrigin says where the TTL of a lease comes from.
type leaseOrigin uint8

const (
	leaseUnseen leaseOrigin = iota
	// leaseInFile is a lease that precedes its keys, and leaseMissing one that does not.
	leaseInFile
	leaseMissing
)

// read passes the records to add, each lease before its keys. It stops at the first error. step
// names the activity for the progress of a snapshot.
func (s *keyspaceSource) read(ctx context.Context, step string, add func(*etcdpb.Record) error) error {
	s.known = map[int64]leaseOrigin{}
	s.attached = map[int64]leaseSize{}
	pass := func(r *etcdpb.Record) error {
		records, err := s.admit(r)
		for i := 0; i < len(records) && err == nil; i++ {
			err = add(records[i])
		}
		return err
	}
	if s.snapshot != nil {
		err := s.snapshot.Records(ctx, step, pass)
		s.fileRevision = s.revision
		return err
	}
	r := pairfile.NewReader(s.dump, s.options)
	for p, err := range r.Pairs() {
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if err := pass(p.Record); err != nil {
			return fmt.Errorf("line %d: %w", p.Line, err)
		}
	}
	s.layout = r.Layout
	s.fileRevision = s.revision
	return pass(afterUnknownDeletions(s.revision))
}

// afterUnknownDeletions returns the revision record for a dump or a backup. They do not say what
// their last revision has deleted, so one without changes is added. A watch that needs those
// deletions then ends as compacted, and one that has seen them continues.
func afterUnknownDeletions(revision int64) *etcdpb.Record {
	return &etcdpb.Record{Revision: revision + 1}
}

// admit returns what is imported for a record of the file, and counts it.
func (s *keyspaceSource) admit(r *etcdpb.Record) (records []*etcdpb.Record, err error) {
	if r.Lease != nil && r.Lease.TTL <= 0 { // It has expired.
		return nil, nil
	}
	if err := keyspace.CheckLoaded(r); err != nil {
		return nil, err
	}
	switch id := cmp.Or(r.Lease.GetID(), r.Kv.GetLease()); {
	case id == 0:
	case r.Lease != nil && s.known[id] == leaseMissing:
		return nil, fmt.Errorf("lease %016x follows its keys: put the output of `etcdctl lease timetolive` first", id)
	case s.known[id] == leaseUnseen && len(s.known) == keyspace.DefaultLimits().Leases:
		return nil, fmt.Errorf("the file has more than %d leases", len(s.known))
	case r.Lease != nil && s.known[id] == leaseUnseen:
		s.known[id] = leaseInFile
		s.leases++
	case s.known[id] == leaseInFile:
	case s.leaseTTL == 0:
		s.known[id] = leaseMissing
		s.unknownLeases++
		return nil, nil
	case s.known[id] == leaseUnseen:
		s.known[id] = leaseMissing
		s.leases++
		records = append(records, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: id, TTL: int64((s.leaseTTL-1)/time.Second) + 1}})
	}
	if r.Kv != nil {
		s.keys++
		s.largestValue = max(s.largestValue, len(r.Kv.Value))
	}
	s.storedSize += keyspaces.StoredSize(r)
	s.revision = max(s.revision, r.Revision, r.Kv.GetModRevision())
	return append(records, r), s.attach(r.Kv)
}

// attach counts a key for its lease, so that a lease with too many is found before the load begins.
func (s *keyspaceSource) attach(kv *etcdpb.KeyValue) error {
	if kv.GetLease() == 0 {
		return nil
	}
	size := s.attached[kv.Lease]
	size.keys++
	size.bytes += int32(len(kv.Key))
	s.attached[kv.Lease] = size
	if limits := keyspace.DefaultLimits(); int(size.keys) > limits.Deleted || int(size.bytes) > limits.Result {
		return fmt.Errorf("lease %016x has more than %d keys, or more than %d MiB of them", kv.Lease, limits.Deleted, limits.Result>>20)
	}
	return nil
}
