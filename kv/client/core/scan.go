package core

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// position is the start of a page of a scan.
type position struct {
	// partition is the partition's number, or 0 in an unsharded cluster. partitions and seed
	// describe the cluster, so that a cursor from another cluster can be rejected.
	partition, partitions uint64
	seed                  uint64
	prefix                []byte
	// after is the last key of the previous page, or nil at the start of a partition.
	after []byte
}

// A cursor is an encoded position. It consists of the version (1), partitions and partition as
// varints, the seed (8 bytes, big endian), the length of the prefix as a varint, the prefix, one
// byte that says whether a key follows, the rest of that key after the prefix, and the CRC-32
// (IEEE, big endian) of all these.
const cursorVersion = 1

var errCursor = errors.New("invalid cursor: use the one that the previous page returned, or restart without one")

func (p *position) cursor() []byte {
	b := []byte{cursorVersion}
	b = binary.AppendUvarint(b, p.partitions)
	b = binary.AppendUvarint(b, p.partition)
	b = binary.BigEndian.AppendUint64(b, p.seed)
	b = binary.AppendUvarint(b, uint64(len(p.prefix)))
	b = append(b, p.prefix...)
	if p.after == nil {
		b = append(b, 0)
	} else {
		b = append(append(b, 1), p.after[len(p.prefix):]...)
	}
	return sealed(b)
}

func sealed(b []byte) []byte { return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)) }

// readCursor decodes a cursor. The result does not share memory with it.
func readCursor(cursor []byte) (p position, err error) {
	n := len(cursor) - 4
	if n < 1 || crc32.ChecksumIEEE(cursor[:n]) != binary.BigEndian.Uint32(cursor[n:]) {
		return p, errCursor
	}
	if cursor[0] != cursorVersion {
		return p, fmt.Errorf("the cursor has version %d, but this client supports version %d: restart without one", cursor[0], cursorVersion)
	}
	b := cursor[1:n]
	varint := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			b, err = nil, errCursor
			return 0
		}
		b = b[n:]
		return v
	}
	p.partitions, p.partition = varint(), varint()
	if len(b) < 8 {
		return p, errCursor
	}
	p.seed, b = binary.BigEndian.Uint64(b), b[8:]
	size := varint()
	if err != nil || size >= uint64(len(b)) || p.partition > p.partitions || p.partition == 0 && p.partitions > 0 {
		return p, errCursor
	}
	p.prefix = bytes.Clone(b[:size])
	b = b[size:]
	switch {
	case b[0] == 1:
		p.after = append(bytes.Clone(p.prefix), b[1:]...)
	case b[0] != 0 || len(b) != 1:
		return p, errCursor
	}
	return p, nil
}

// pageStart returns where the page of a scan starts.
func pageStart(t *table, scan *Op) position {
	if len(scan.Cursor) > 0 {
		p, _ := readCursor(scan.Cursor) // Submit has validated it
		return p
	}
	p := position{partitions: uint64(t.partitions), seed: t.seed, prefix: scan.Prefix}
	if t.sharded() {
		p.partition = 1
		if only, ok := t.partitionOfAll(p.prefix); ok {
			p.partition = uint64(only)
		}
		if len(scan.Key) > 0 {
			p.partition = uint64(t.partitionOf(scan.Key))
		}
	}
	return p
}

// readScanPage sets the pairs and the cursor of r from the response to a scan, or returns a message
// if the response is malformed. Its keys must belong to the partition and be strictly above the
// previous page, so that the scan returns each key once (CORE-17).
func readScanPage(t *table, o *op, resp *kvpb.Response, r *Result) (malformed string) {
	if resp.Code != kvpb.Code_OK {
		return fmt.Sprintf("%s for a scan", resp.Code)
	}
	next := *o.pageStart
	r.Pairs = make([]Pair, len(resp.Pairs))
	if limit := o.spec.Limit; limit > 0 && len(resp.Pairs) > limit {
		return fmt.Sprintf("%d pairs for a scan with the limit %d", len(resp.Pairs), limit)
	}
	for i, p := range resp.Pairs {
		key := p.GetKey()
		switch {
		case len(key) == 0 || !bytes.HasPrefix(key, o.pageStart.prefix):
			return fmt.Sprintf("the key %q for a scan of the prefix %q", key, o.pageStart.prefix)
		case next.after != nil && bytes.Compare(key, next.after) <= 0:
			return fmt.Sprintf("the key %q after %q, not in order", key, next.after)
		case t.sharded() && t.partitionOf(key) != int(o.pageStart.partition):
			return fmt.Sprintf("the key %q in partition %d, to which it does not belong", key, o.pageStart.partition)
		}
		r.Pairs[i] = Pair{Key: key, Value: p.Value, Version: p.Version}
		next.after = key
	}
	_, onePartition := t.partitionOfAll(next.prefix)
	onePartition = onePartition || len(o.spec.Key) > 0
	switch {
	case resp.More && len(resp.Pairs) == 0:
		return "no pairs for a scan, though there are more"
	case resp.More:
		r.Cursor = next.cursor()
	case next.partition < next.partitions && !onePartition:
		next.partition++
		next.after = nil
		r.Cursor = next.cursor()
	}
	return ""
}
