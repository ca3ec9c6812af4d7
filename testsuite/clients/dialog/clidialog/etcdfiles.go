package clidialog

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
)

// This file writes the files of an etcd that has had a random history. It shares no code with the
// commands that read them.

// keyspaceFile is a snapshot or a dump.
type keyspaceFile struct {
	content []byte
	// records are what an import must load. leftOut counts the keys that it must leave out.
	records []*etcdpb.Record
	leftOut int
	// isChecked is set if the file has a checksum.
	isChecked bool
}

// newKeyspaceFile returns a file, and adds the flags for it to a command.
func (d *Dialog) newKeyspaceFile(c *command) *keyspaceFile {
	switch kind := d.Rand.IntN(5); {
	case kind == 0 && len(d.exported) > 0:
		return dialog.Pick(d.Session, d.exported...)
	case kind == 1:
		return d.dump(d.randomHistory(), c)
	}
	return d.snapshot(d.randomHistory())
}

// randomHistory returns an etcd after random requests. Its revision may be above those of all
// keyspaces, or below.
func (d *Dialog) randomHistory() *etcdmodel.Model {
	m := etcdmodel.New(0)
	if d.OneIn(2) {
		m.StartAt(dialog.Pick(d.Session, 1000, d.Keyspaces[d.anyKeyspace()].Model.Revision()+1000))
	}
	g := etcdmodel.Generator{Rand: d.Rand, Model: m}
	for range dialog.Pick(d.Session, 3, 20, 60, 60) {
		c := g.Command()
		if c.Grant != nil {
			c.Grant.TTL = etcddialog.LastingTTL + d.Rand.Int64N(1000)
		}
		if !c.Drop {
			m.Apply(c)
		}
	}
	return m
}

var allChanges = &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}}

func revisionKey(revision int64, sub int) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), uint64(sub))
}

// snapshot writes what `etcdctl snapshot save` writes, or the database of a member. It has every
// change since the last compaction, and the keys as they were then.
func (d *Dialog) snapshot(m *etcdmodel.Model) *keyspaceFile {
	compacted := m.FirstWatchable()
	events := m.Events(allChanges, 0, m.Revision())
	buckets := map[string]map[string][]byte{"key": {}, "lease": {}, "meta": {}, "alarm": {}, "auth": {}, "authRoles": {}, "authUsers": {}, "cluster": {}, "members": {}}
	if compacted > 0 {
		buckets["meta"]["scheduledCompactRev"] = revisionKey(compacted, 0)
		buckets["meta"]["finishedCompactRev"] = revisionKey(compacted, 0)
	}
	file := &keyspaceFile{isChecked: !d.OneIn(4)}
	for _, r := range m.Records(m.Revision()) {
		if r.Lease != nil {
			buckets["lease"][string(binary.BigEndian.AppendUint64(nil, uint64(r.Lease.ID)))] = marshal(&etcdpb.StoredLease{ID: r.Lease.ID, TTL: r.Lease.TTL})
		}
		if r.Kv.GetModRevision() != m.Revision() {
			file.records = append(file.records, r)
		}
	}
	for i, e := range events {
		revision := e.Kv.ModRevision
		overwritten := slices.ContainsFunc(events[i+1:], func(later *etcdpb.Event) bool {
			return later.Kv.ModRevision <= compacted && bytes.Equal(later.Kv.Key, e.Kv.Key)
		})
		position := revisionKey(revision, i)
		stored := e.Kv
		record := &etcdpb.Record{Kv: e.Kv}
		if e.Type == etcdpb.Event_DELETE {
			position = append(position, 't')
			stored = &etcdpb.KeyValue{Key: e.Kv.Key}
			record = &etcdpb.Record{Deleted: e.Kv}
			overwritten = revision < compacted
		}
		if !overwritten {
			buckets["key"][string(position)] = marshal(stored)
		}
		if revision == m.Revision() {
			file.records = append(file.records, record)
		}
	}
	file.content = d.database(buckets)
	if sum := sha256.Sum256(file.content); file.isChecked {
		file.content = append(file.content, sum[:]...)
	}
	return file
}

func marshal(m proto.Message) []byte {
	encoded, err := proto.Marshal(m)
	must(err)
	return encoded
}

// database returns a file of bbolt.
func (d *Dialog) database(buckets map[string]map[string][]byte) []byte {
	// Small pages give even a few records a tree with branches.
	db, err := bolt.Open(d.newPath(), 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, PageSize: dialog.Pick(d.Session, 1024, 4096)})
	must(err)
	must(db.Update(func(tx *bolt.Tx) error {
		for _, name := range sortedKeys(buckets) {
			bucket, err := tx.CreateBucket([]byte(name))
			must(err)
			for _, key := range sortedKeys(buckets[name]) {
				must(bucket.Put([]byte(key), buckets[name][key]))
			}
		}
		return nil
	}))
	var content bytes.Buffer
	must(errors.Join(db.View(func(tx *bolt.Tx) error {
		_, err := tx.WriteTo(&content)
		return err
	}), db.Close()))
	return content.Bytes()
}

// dump writes the output of `etcdctl lease timetolive` for most leases, and then that of `etcdctl
// get`.
func (d *Dialog) dump(m *etcdmodel.Model, c *command) *keyspaceFile {
	// The last revision of a dump may have deleted keys, so the keyspace begins after it.
	file := &keyspaceFile{records: []*etcdpb.Record{{Revision: m.Revision() + 1}}}
	ttls := map[int64]int64{}
	var defaultTTL int64
	if d.OneIn(2) {
		defaultTTL = etcddialog.LastingTTL + 1
		c.add("--lease-ttl", fmt.Sprint(defaultTTL-1, ".5s"))
	}
	var kvs []*etcdpb.KeyValue
	for _, r := range m.Records(0)[1:] {
		if r.Lease != nil && !d.OneIn(3) {
			ttls[r.Lease.ID] = r.Lease.TTL
			file.content = append(file.content, leaseLine(r.Lease.ID, r.Lease.TTL-5, r.Lease.TTL)...)
			file.records = append(file.records, r)
		}
		if r.Kv == nil {
			continue
		}
		kvs = append(kvs, r.Kv)
		if id := r.Kv.Lease; id != 0 && ttls[id] == 0 && defaultTTL != 0 {
			ttls[id] = defaultTTL
			file.records = append(file.records, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: id, TTL: defaultTTL}})
		}
		if r.Kv.Lease == 0 || ttls[r.Kv.Lease] != 0 {
			file.records = append(file.records, r)
		} else {
			file.leftOut++
		}
	}
	file.content = append(file.content, rangeLine(m.Revision(), kvs)...)
	return file
}

func leaseLine(id, left, granted int64) []byte {
	return fmt.Appendf(nil, `{"cluster_id":1,"member_id":2,"revision":3,"raft_term":2,"id":%d,"ttl":%d,"granted-ttl":%d,"keys":null}`+"\n", id, left, granted)
}

// rangeLine encodes a response as etcdctl does, with package json.
func rangeLine(revision int64, kvs []*etcdpb.KeyValue) []byte {
	header := &etcdpb.ResponseHeader{ClusterId: 1, MemberId: 2, Revision: revision, RaftTerm: 2}
	line, err := json.Marshal(&etcdpb.RangeResponse{Header: header, Kvs: kvs, Count: int64(len(kvs))})
	must(err)
	return append(line, '\n')
}

// pack compresses some files with gzip, or puts them into a zip archive if that is allowed.
func (d *Dialog) pack(content []byte, mayZip bool) []byte {
	var packed bytes.Buffer
	switch d.Rand.IntN(6) {
	case 0:
		w, err := gzip.NewWriterLevel(&packed, gzip.HuffmanOnly)
		must(err)
		_, err = w.Write(content)
		must(errors.Join(err, w.Close()))
	case 1:
		if !mayZip {
			return content
		}
		archive := zip.NewWriter(&packed)
		for _, name := range dialog.Pick(d.Session, []string{"etcd.db"}, []string{"etcd/", "__MACOSX/._etcd.db", "etcd/etcd.db"}) {
			w, err := archive.CreateHeader(&zip.FileHeader{Name: name})
			must(err)
			if name[len(name)-1] != '/' {
				_, err = w.Write(content)
				must(err)
			}
		}
		must(archive.Close())
	default:
		return content
	}
	return packed.Bytes()
}

// damage returns a copy of a file that is truncated, or in which a bit is flipped.
func (d *Dialog) damage(content []byte) []byte {
	damaged := slices.Clone(content)
	at := d.Rand.IntN(len(content))
	// Without its whole checksum, a snapshot would be the intact database of a member.
	if d.OneIn(3) && at > 0 && at%512 != 0 {
		return damaged[:at]
	}
	damaged[at] ^= 1 << d.Rand.IntN(8)
	return damaged
}
