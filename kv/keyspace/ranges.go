package keyspace

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// keyHead is a key and its newest head.
type keyHead struct {
	key []byte
	head
}

// head returns the newest head of a key.
func (k *space) head(key []byte) (h head, err error) {
	_, err = k.getNumbers(headKey(key), h.fields())
	return h, err
}

// heads returns the first heads of a range, including tombstones that are not buried: at most
// limit, with keys of about pageBytes. next is where the range continues, or nil.
func (k *space) heads(key, end []byte, limit int) (heads []keyHead, next []byte, err error) {
	if len(end) == 0 {
		h, err := k.head(key)
		return []keyHead{{key, h}}, nil, err
	}
	return k.scanHeads(kindHead, SpanOf(key, end), limit)
}

// scanHeads is like heads for the records of kindHead or kindTombstone.
func (k *space) scanHeads(kind string, span Span, limit int) (heads []keyHead, next []byte, err error) {
	hi := string([]byte{kind[0] + 1})
	if span.To != nil {
		hi = kind + string(span.To)
	}
	size := 0
	var keys arena
	err = k.scanInPlace(kind+string(span.From), hi, func(record, value []byte) (bool, error) {
		if len(heads) == limit || size >= pageBytes {
			next = bytes.Clone(record[1:])
			return false, nil
		}
		h, ok := decodeHead(value)
		if !ok {
			return false, damaged(string(record))
		}
		if len(heads) == minStepKeys { // The range is not a small one.
			heads = slices.Grow(heads, min(limit, maxStepKeys)-len(heads))
		}
		heads = append(heads, keyHead{keys.clone(record[1:]), h})
		size += len(record)
		return true, nil
	})
	return heads, next, err
}

// arena copies many small byte strings with few allocations.
type arena struct{ block []byte }

func (a *arena) clone(b []byte) []byte {
	const maxBlock = 16 << 10
	if len(b) > cap(a.block)-len(a.block) {
		a.block = make([]byte, 0, max(len(b), min(4*cap(a.block), maxBlock)))
	}
	start := len(a.block)
	a.block = append(a.block, b...)
	return slices.Clip(a.block[start:])
}

// headAt returns the head that a key had at a revision, given that it was changed afterwards. That
// is the first head which was replaced after the revision, unless that was not written yet either.
func (k *space) headAt(key []byte, revision int64) (h head, err error) {
	err = k.scan(replacedKey(key, revision+1), replacedKey(key, never), func(record string, value []byte) (bool, error) {
		return false, decodeNumbers(record, value, h.fields())
	})
	if h.at.revision > revision {
		return head{}, err
	}
	return h, err
}

// readable returns the revision at which a range is read, or why it cannot be read.
func (k *space) readable(requested int64) (revision int64, err error) {
	switch {
	case requested <= 0:
		return k.revision, nil
	case requested > k.revision:
		return 0, failure(etcdpb.Failure_FUTURE_REVISION)
	case requested < k.compacted:
		return 0, failure(etcdpb.Failure_COMPACTED)
	}
	return requested, nil
}

// txnPage reads the beginning of a transaction's range in the order of keys. It counts the keys
// that exist, and returns those that pass the filters, up to the request's limit. next is where the
// range continues, or nil.
//
// What it examines decides whether the transaction exceeds a limit, which must be the same on all
// replicas. So it takes none of the shortcuts of queryPage, which depend on what a replica
// remembers.
func (k *space) txnPage(req *etcdpb.RangeRequest) (page *etcdpb.RangeResponse, next []byte, examined int, err error) {
	revision, err := k.readable(req.Revision)
	if err != nil {
		return nil, nil, 0, err
	}
	var heads []keyHead
	if revision == k.revision {
		heads, next, err = k.heads(req.Key, req.RangeEnd, pageRecords)
	} else {
		heads, next, err = k.headsAndTombstones(req.Key, req.RangeEnd, pageRecords, 0)
	}
	if err != nil {
		return nil, nil, 0, err
	}
	page, bytes := &etcdpb.RangeResponse{}, 0
	for ; examined < len(heads); examined++ {
		key, h := heads[examined].key, heads[examined].head
		if bytes >= pageBytes {
			return page, key, examined, nil
		}
		if h.at.revision > revision {
			if h, err = k.headAt(key, revision); err != nil {
				return nil, nil, 0, err
			}
		}
		if !h.exists() {
			continue
		}
		page.Count++
		if req.CountOnly || !passes(req, &h) || req.Limit > 0 && int64(len(page.Kvs)) == req.Limit {
			continue
		}
		kv := h.keyValue(key, nil)
		if !req.KeysOnly {
			if kv, err = k.withValue(key, h); err != nil {
				return nil, nil, 0, err
			}
		}
		page.Kvs, bytes = append(page.Kvs, kv), bytes+len(key)+len(kv.GetValue())
	}
	return page, next, max(examined, 1), nil
}

// passes reports whether a key passes the filters of a request.
func passes(req *etcdpb.RangeRequest, h *head) bool {
	within := func(revision, least, most int64) bool { return revision >= least && (most == 0 || revision <= most) }
	return within(h.at.revision, req.MinModRevision, req.MaxModRevision) && within(h.create, req.MinCreateRevision, req.MaxCreateRevision)
}

// sizeOf returns the approximate memory of keys and values.
func sizeOf(kvs []*etcdpb.KeyValue) (size int) {
	for _, kv := range kvs {
		size += recordOverhead + len(kv.Key) + len(kv.Value)
	}
	return size
}
