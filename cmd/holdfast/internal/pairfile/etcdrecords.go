package pairfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// ErrNotEtcd means that Options.Records is set, but the file is not a dump of etcd.
var ErrNotEtcd = errors.New("this is not a snapshot of etcd, and not the complete output of `etcdctl get --prefix \"\" -w json`")

// integers decodes the named fields of an object.
func integers(fields object, names []string, into ...*int64) (err error) {
	for i, name := range names {
		if *into[i], err = integer(fields[name]); err != nil {
			return fmt.Errorf("%s must be an integer of 64 bits, but is %s", name, excerpt(fields[name]))
		}
	}
	return nil
}

// keyRecord converts a pair of etcd, whose key and value have been decoded.
func keyRecord(p Pair, fields object) (Pair, error) {
	kv := &etcdpb.KeyValue{Key: p.Key, Value: p.Value}
	err := integers(fields, []string{"create_revision", "mod_revision", "version", "lease"}, &kv.CreateRevision, &kv.ModRevision, &kv.Version, &kv.Lease)
	return Pair{Record: &etcdpb.Record{Kv: kv}}, err
}

// leaseRecord converts the output of `etcdctl lease timetolive -w json`. The record has the granted
// TTL, which is 0 if the lease has expired.
func leaseRecord(fields object) (*etcdpb.Record, error) {
	l := &etcdpb.LeaseGrantRequest{}
	return &etcdpb.Record{Lease: l}, integers(fields, []string{"id", "granted-ttl"}, &l.ID, &l.TTL)
}

// revisionRecord converts the header of a list of keys.
func (d *etcdDump) revisionRecord(fields object) (*etcdpb.Record, error) {
	var header object
	r := &etcdpb.Record{}
	if json.Unmarshal(fields["header"], &header) != nil || integers(header, []string{"revision"}, &r.Revision) != nil || r.Revision <= 0 {
		return nil, fmt.Errorf("%w: it has no header with a revision", ErrNotEtcd)
	}
	if d.revision = cmp.Or(d.revision, r.Revision); d.revision != r.Revision {
		return nil, fmt.Errorf("the keys were read at different revisions, %d and %d: stop all writers of etcd first", d.revision, r.Revision)
	}
	return r, nil
}
