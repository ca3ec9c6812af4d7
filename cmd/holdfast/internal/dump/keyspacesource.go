package dump

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// keyspaceSource decides which records of a dump of etcd go into a keyspace. It reads one input.
type keyspaceSource struct {
	importSource
	importSummary
	leases   int
	revision int64
	// known has the leases that have been seen so far.
	known map[int64]leaseOrigin
}

// leaseOrigin says where the TTL of a lease comes from.
type leaseOrigin uint8

const (
	leaseUnseen leaseOrigin = iota
	// leaseInFile is a lease that precedes its keys, and leaseMissing one that does not.
	leaseInFile
	leaseMissing
)

// read passes the records to add, each lease before its keys. It stops at the first error.
func (s *keyspaceSource) read(ctx context.Context, in io.Reader, add func(*etcdpb.Record) error) error {
	r := pairfile.NewReader(in, s.options)
	s.known = map[int64]leaseOrigin{}
	for p, err := range r.Pairs() {
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		records, err := s.admit(p.Record)
		if err != nil {
			return fmt.Errorf("line %d: %w", p.Line, err)
		}
		for _, record := range records {
			if err := add(record); err != nil {
				return err
			}
		}
	}
	s.layout = r.Layout
	return nil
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
	}
	s.revision = max(s.revision, r.Revision, r.Kv.GetModRevision())
	return append(records, r), nil
}
