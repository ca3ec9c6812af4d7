package keyspace

import (
	"bytes"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Exported is an entry of a backup. Key begins with the name of the keyspace and a zero byte, and
// Value is an encoded etcdpb.Record. In the order of their keys, the revision of a keyspace comes
// first, then its leases, and then its keys.
type Exported struct{ Key, Value []byte }

// MaxExportedKey bounds Exported.Key.
const MaxExportedKey = MaxName + 2 + MaxKey

// NameOf returns the keyspace of an Exported.Key.
func NameOf(key []byte) string {
	name, _, _ := splitKey(key)
	return name
}

// BeforeExported returns a key that directly precedes each Exported.Key of a keyspace.
func BeforeExported(name string) []byte { return []byte(name + "\x00\x00") }

// IsKey reports whether an Exported.Key belongs to a key, and not to a lease or a revision.
func IsKey(exported []byte) bool {
	_, key, ok := splitKey(exported)
	return ok && key[:1] == kindHead
}

// Names returns the keyspaces that belong in a backup, in order. It leaves out those that are being
// loaded, and those to which nothing was ever written.
func (s *Set) Names() (names []string) {
	for _, k := range s.all {
		if k.load == 0 && (k.revision > 1 || k.leases > 0 || k.configured != 0) {
			names = append(names, k.name)
		}
	}
	return names
}

// Loading returns the keyspaces that Names leaves out because they are being loaded.
func (s *Set) Loading() (names []string) {
	for _, k := range s.all {
		if k.load != 0 {
			names = append(names, k.name)
		}
	}
	return names
}

// Export reads a page of the current keys and leases of the named keyspaces from an engine
// snapshot. after is the last key of the previous page. The page ends at limit entries, or once
// they have maxBytes. It may be short, or even empty, only if more is false.
func Export(snapshot env.Reader, prefix []byte, names []string, after []byte, limit, maxBytes int) (page []Exported, more bool, err error) {
	set := &Set{engine: snapshot, prefix: prefix}
	afterName, afterKey, _ := splitKey(after)
	for _, name := range names {
		from := kindState
		if name < afterName {
			continue
		} else if name == afterName {
			from = afterKey + "\x00"
		}
		k, err := set.readSpace(name)
		if err != nil {
			return nil, false, err
		}
		var records []*etcdpb.Record
		var heads []keyHead
		first := len(page)
		err = k.scan(from, kindChange, func(key string, value []byte) (bool, error) {
			r, h, err := exportedRecord(key, value)
			if r == nil || err != nil {
				return true, err
			}
			if more = len(page) == limit || maxBytes <= 0; !more {
				records = append(records, r)
				heads = append(heads, keyHead{r.Kv.GetKey(), h})
				maxBytes -= 2*len(key) + int(h.size)
				page = append(page, Exported{Key: []byte(name + "\x00" + key)})
			}
			return !more, nil
		})
		if err == nil {
			err = k.eachValue(heads, false, func(i int, value []byte) { records[i].Kv.Value = bytes.Clone(value) })
		}
		for i := 0; i < len(records) && err == nil; i++ {
			page[first+i].Value, err = proto.Marshal(records[i])
		}
		if more || err != nil {
			return page, more, err
		}
	}
	return page, false, nil
}

// exportedRecord converts a state, a lease or a head, without reading the value. It returns nil for
// a tombstone.
func exportedRecord(key string, value []byte) (r *etcdpb.Record, h head, err error) {
	switch key[:1] {
	case kindState:
		s, err := decodeState(value)
		r = &etcdpb.Record{Revision: s.revision}
		if s.configured != 0 {
			r.Quota = &s.quota
			r.RetentionMs = &s.retention
		}
		return r, h, err
	case kindLease:
		var l lease
		err = decodeNumbers(key, value, l.fields())
		return &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: numberAt(key, 1), TTL: l.ttl}}, h, err
	}
	if err = decodeNumbers(key, value, h.fields()); err == nil && h.exists() {
		r = &etcdpb.Record{Kv: h.keyValue([]byte(key[1:]), nil)}
	}
	return r, h, err
}
