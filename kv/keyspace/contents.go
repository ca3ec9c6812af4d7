package keyspace

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// contentsBatch is how many versions Contents sorts at a time, in about 30 MB.
const contentsBatch = 1 << 20

// Version is a current key, or a deletion of the current revision.
type Version struct {
	// Revision and Sub are the position of its change.
	Revision, Sub int64
	Deleted       bool
	// Value is an encoded etcdpb.KeyValue of Size bytes. A deletion has only the key.
	Size  int
	Value []byte
}

// Contents reads a keyspace in the order of etcd's snapshot file. That is the order in which the
// values are stored, so only their positions have to be sorted.
type Contents struct {
	k *space
	// batch has the next versions in order, at most batchSize. whole is set if that is all of them.
	batch     []placed
	batchSize int
	whole     bool
}

// placed is a Version without its value.
type placed struct {
	revision    int64
	index, size uint32
	deleted     bool
}

func (p placed) at() position { return position{p.revision, int64(p.index)} }

func (p placed) version(value []byte) Version {
	return Version{Revision: p.revision, Sub: int64(p.index), Deleted: p.deleted, Size: int(p.size), Value: value}
}

// Contents returns the contents of a keyspace. The set and its engine must not change while they
// are read.
func (s *Set) Contents(name []byte) *Contents {
	k, _, _ := s.find(name)
	return &Contents{k: k, batchSize: contentsBatch}
}

// Summary describes the keyspace. If it is loading, its contents are incomplete.
func (c *Contents) Summary() *etcdpb.Summary { return c.k.summary() }

// Bytes returns the approximate memory that is kept between calls.
func (c *Contents) Bytes() int {
	const placedBytes = 24
	return placedBytes * cap(c.batch)
}

// EachLease visits the leases with the TTLs that they were granted.
func (c *Contents) EachLease(visit func(id, ttl int64)) error {
	return c.k.scan(kindLease, kindHead, func(record string, value []byte) (bool, error) {
		var l lease
		if err := decodeNumbers(record, value, l.fields()); err != nil {
			return false, err
		}
		visit(numberAt(record, 1), l.ttl)
		return true, nil
	})
}

// EachVersion visits the versions in the order of their positions, until visit fails. They have
// their values only if withValues is set, and only during the call.
func (c *Contents) EachVersion(withValues bool, visit func(Version) error) error {
	for from := (position{}); ; {
		more, err := c.fill(from)
		if err != nil {
			return err
		}
		if withValues {
			err = c.readBatch(visit)
		}
		for i := 0; !withValues && i < len(c.batch) && err == nil; i++ {
			err = visit(c.batch[i].version(nil))
		}
		if err != nil || !more {
			return err
		}
		from = c.batch[len(c.batch)-1].at()
		from.index++
	}
}

// fill makes the batch that begins at a position, and reports whether others follow it.
func (c *Contents) fill(from position) (more bool, err error) {
	if c.whole {
		return false, nil
	}
	end := position{revision: never}
	keepFirst := func() {
		slices.SortFunc(c.batch, func(a, b placed) int { return a.at().compare(b.at()) })
		if len(c.batch) > c.batchSize {
			end = c.batch[c.batchSize].at()
			c.batch = c.batch[:c.batchSize]
			more = true
		}
	}
	c.batch = c.batch[:0]
	err = c.eachHead(func(h keyHead) {
		if h.at.compare(from) < 0 || h.at.compare(end) >= 0 {
			return
		}
		c.batch = append(c.batch, placed{h.at.revision, uint32(h.at.index), uint32(h.snapshotSize()), !h.exists()})
		if len(c.batch) > c.batchSize+c.batchSize/4 {
			keepFirst()
		}
	})
	keepFirst()
	c.whole = err == nil && !more && from == position{}
	return more, err
}

// eachHead visits the heads of all versions. A key is only valid during its call.
func (c *Contents) eachHead(visit func(keyHead)) error {
	k := c.k
	err := k.scanInPlace(kindHead, kindChange, func(record, value []byte) (bool, error) {
		h, ok := decodeHead(value)
		if !ok {
			return false, damaged(string(record))
		}
		if h.exists() {
			visit(keyHead{record[1:], h})
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	// etcd lets a watch start at the revision of its snapshot.
	return k.scan(position{revision: k.revision}.key(), position{revision: k.revision + 1}.key(), func(record string, value []byte) (bool, error) {
		ch, err := decodeChange(record, value)
		if err == nil && !ch.head.exists() {
			visit(keyHead{ch.key, ch.head})
		}
		return true, err
	})
}

// readBatch reads the values of the batch in pages. visit may block, so it is called between them.
func (c *Contents) readBatch(visit func(Version) error) (err error) {
	var values []byte
	for rest := c.batch; len(rest) > 0; {
		n, size := 0, 0
		for ; n < min(len(rest), pageRecords) && size < pageBytes; n++ {
			size += int(rest[n].size)
		}
		if values, err = c.appendValues(values[:0], rest[:n]); err != nil {
			return err
		}
		at := 0
		for _, p := range rest[:n] {
			if err := visit(p.version(values[at:][:p.size])); err != nil {
				return err
			}
			at += int(p.size)
		}
		rest = rest[n:]
	}
	return nil
}

// appendValues appends the Version.Value of each version.
func (c *Contents) appendValues(dst []byte, versions []placed) ([]byte, error) {
	keys := make([][]byte, len(versions))
	for i, p := range versions {
		keys[i] = c.k.engineKey(p.at().key())
	}
	// intact is the number of versions before the first one that is missing or damaged.
	intact := 0
	err := env.GetEach(c.k.engine, keys, func(i int, record []byte) {
		ch, ok := parseChange(record)
		before := len(dst)
		dst = appendSnapshotValue(dst, &ch)
		if i == intact && ok && ch.head.at == versions[i].at() && len(dst)-before == int(versions[i].size) {
			intact++
		}
	})
	if err == nil && intact < len(versions) {
		return nil, damaged(versions[intact].at().key())
	}
	return dst, err
}

// snapshotSize returns Version.Size.
func (h *keyHead) snapshotSize() int {
	if !h.exists() {
		return sizeOfBytes(len(h.key))
	}
	return h.encodedSize()
}

// appendSnapshotValue appends Version.Value.
func appendSnapshotValue(dst []byte, c *change) []byte {
	dst = append(appendLength(dst, fieldKey, len(c.key)), c.key...)
	if !c.head.exists() {
		return dst
	}
	dst = appendNumber(dst, fieldCreateRevision, c.head.create)
	dst = appendNumber(dst, fieldModRevision, c.head.at.revision)
	dst = appendNumber(dst, fieldVersion, c.head.version)
	if len(c.value) > 0 {
		dst = append(appendLength(dst, fieldValue, len(c.value)), c.value...)
	}
	return appendNumber(dst, fieldLease, c.head.lease)
}
