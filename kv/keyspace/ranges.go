package keyspace

import (
	"bytes"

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
	err = k.scan(kind+string(span.From), hi, func(record string, value []byte) (bool, error) {
		h := keyHead{key: []byte(record[1:])}
		if len(heads) == limit || size >= pageBytes {
			next = h.key
			return false, nil
		}
		err := decodeNumbers(record, value, h.fields())
		heads, size = append(heads, h), size+len(record)
		return true, err
	})
	return heads, next, err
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

// withValue returns a version of a key with its value.
func (k *space) withValue(key []byte, h head) (*etcdpb.KeyValue, error) {
	at := h.at.key()
	record, _, err := k.get(at)
	if err != nil {
		return nil, err
	}
	c, err := decodeChange(at, record)
	if err == nil && !bytes.Equal(c.key, key) {
		err = damaged(at)
	}
	return h.keyValue(key, c.value), err
}

// page reads the beginning of a range in the order of keys, and examines at most size keys. It
// counts those that exist, and returns those that pass the filters, up to the request's limit. next
// is where the range continues, or nil. after is for headsAndTombstones. A transaction passes 0,
// because examined does not count the changes that are read otherwise.
func (k *space) page(req *etcdpb.RangeRequest, size int, after int64) (page *etcdpb.RangeResponse, next []byte, examined int, err error) {
	revision := req.Revision
	switch {
	case revision <= 0:
		revision = k.revision
	case revision > k.revision:
		return nil, nil, 0, failure(etcdpb.Failure_FUTURE_REVISION)
	case revision < k.compacted:
		return nil, nil, 0, failure(etcdpb.Failure_COMPACTED)
	}
	var heads []keyHead
	if revision == k.revision {
		heads, next, err = k.heads(req.Key, req.RangeEnd, size)
	} else {
		heads, next, err = k.headsAndTombstones(req.Key, req.RangeEnd, size, after)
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
