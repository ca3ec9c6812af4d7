package clients

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// storeModel predicts the responses of Store, as holdfast.proto describes them, for keys that only
// one client uses and that do not expire meanwhile. It predicts no versions: a response that should
// have one has anyVersion. For a TTL it predicts the one that was set.
type storeModel struct {
	keys map[string]modelKey
	// leaseTTL is the TTL of the only lease, in milliseconds.
	leaseTTL uint64
}

const anyVersion = math.MaxUint64

type modelKey struct {
	value []byte
	ttl   uint64
	// version is 0 from a write until a response has shown it. It then exceeds previous.
	version, previous uint64
}

func (m *storeModel) holds(c *storepb.Condition) bool {
	k, found := m.keys[string(c.Key)]
	switch expect := c.Expect.(type) {
	case *storepb.Condition_Value:
		return found && bytes.Equal(k.value, expect.Value)
	case *storepb.Condition_Version:
		return found && k.version == expect.Version && k.version != 0 || !found && expect.Version == 0
	}
	return !found
}

// txn returns the response to a transaction and the keys afterwards. The response is nil if the
// transaction must fail with FAILED_PRECONDITION.
func (m *storeModel) txn(in *storepb.TxnRequest) (*storepb.TxnResponse, map[string]modelKey) {
	if slices.ContainsFunc(in.Conditions, func(c *storepb.Condition) bool { return !m.holds(c) }) {
		return &storepb.TxnResponse{}, m.keys
	}
	next, out := storeModel{maps.Clone(m.keys), m.leaseTTL}, &storepb.TxnResponse{Succeeded: true}
	for _, op := range in.Operations {
		res := next.execute(op)
		if res == nil {
			return nil, m.keys
		}
		out.Results = append(out.Results, res)
	}
	return out, next.keys
}

func (m *storeModel) write(key, value []byte, ttl uint64, keepTTL bool) {
	old := m.keys[string(key)]
	if keepTTL {
		ttl = old.ttl
	}
	m.keys[string(key)] = modelKey{value: value, ttl: ttl, previous: max(old.version, old.previous)}
}

// execute returns nil for an increment that is impossible.
func (m *storeModel) execute(op *storepb.Operation) *storepb.Result {
	key := keyOfOperation(op)
	k, found := m.keys[string(key)]
	switch r := op.Request.(type) {
	case *storepb.Operation_Get:
		out := &storepb.GetResponse{Found: found, Value: k.value}
		if found {
			out.Version = anyVersion
		}
		return &storepb.Result{Response: &storepb.Result_Get{Get: out}}
	case *storepb.Operation_GetTtl:
		return &storepb.Result{Response: &storepb.Result_GetTtl{GetTtl: &storepb.GetTTLResponse{Found: found, TtlMs: k.ttl}}}
	case *storepb.Operation_Put:
		ttl := r.Put.TtlMs
		if r.Put.Lease != "" {
			ttl = m.leaseTTL
		}
		m.write(key, r.Put.Value, ttl, r.Put.KeepTtl)
		return &storepb.Result{Response: &storepb.Result_Put{Put: &storepb.PutResponse{Version: anyVersion}}}
	case *storepb.Operation_Increment:
		n, err := strconv.ParseInt(string(k.value), 10, 64)
		sum := n + r.Increment.Delta
		if found && (err != nil || strconv.FormatInt(n, 10) != string(k.value)) || (sum > n) != (r.Increment.Delta > 0) {
			return nil
		}
		m.write(key, strconv.AppendInt(nil, sum, 10), 0, r.Increment.KeepTtl)
		return &storepb.Result{Response: &storepb.Result_Increment{Increment: &storepb.IncrementResponse{Value: sum, Version: anyVersion}}}
	case *storepb.Operation_SetTtl:
		changed := found && (k.ttl == 0 && r.SetTtl.TtlMs != 0 || k.ttl != 0 && !r.SetTtl.IfNoTtl)
		if changed {
			m.write(key, k.value, r.SetTtl.TtlMs, false)
		}
		return &storepb.Result{Response: &storepb.Result_SetTtl{SetTtl: &storepb.SetTTLResponse{Found: found, Changed: changed}}}
	}
	delete(m.keys, string(key))
	return &storepb.Result{Response: &storepb.Result_Delete{Delete: &storepb.DeleteResponse{Found: found}}}
}

func keyOfOperation(op *storepb.Operation) []byte {
	return slices.Concat(op.GetGet().GetKey(), op.GetGetTtl().GetKey(), op.GetPut().GetKey(), op.GetDelete().GetKey(),
		op.GetIncrement().GetKey(), op.GetSetTtl().GetKey())
}

// selected returns the keys of a range in ascending order.
func (m *storeModel) selected(prefix, start, end []byte) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.keys)), func(key string) bool {
		return !strings.HasPrefix(key, string(prefix)) || key < string(start) || len(end) > 0 && key >= string(end)
	})
}

func (m *storeModel) list(in *storepb.ListRequest) *storepb.ListResponse {
	keys := slices.DeleteFunc(m.selected(in.Prefix, in.Start, in.End), func(key string) bool {
		return len(in.After) > 0 && (key == string(in.After) || key < string(in.After) != in.Reverse)
	})
	if in.CountOnly {
		return &storepb.ListResponse{Count: uint64(len(keys))}
	}
	if in.Reverse {
		slices.Reverse(keys)
	}
	out := &storepb.ListResponse{More: in.Limit > 0 && len(keys) > int(in.Limit)}
	if out.More {
		keys = keys[:in.Limit]
	}
	for _, key := range keys {
		e := &storepb.Entry{Key: []byte(key), Version: anyVersion}
		if !in.KeysOnly {
			e.Value = m.keys[key].value
		}
		out.Entries, out.Count = append(out.Entries, e), out.Count+1
	}
	return out
}

// seeVersion learns the version of a key, and replaces it with anyVersion if it is possible.
func (m *storeModel) seeVersion(key []byte, version *uint64) {
	if k, found := m.keys[string(key)]; found && *version > k.previous && (k.version == 0 || k.version == *version) {
		k.version, *version = *version, anyVersion
		m.keys[string(key)] = k
	}
}

// blur replaces the versions and TTLs in a result with those that the model has predicted, if they
// are possible. The model has the keys after the transaction, and rewritten is set if a later
// operation has changed the key. No TTL is older than age.
func (m *storeModel) blur(key []byte, got, want *storepb.Result, rewritten bool, age time.Duration) {
	var version *uint64
	switch r := got.Response.(type) {
	case *storepb.Result_Get:
		version = &r.Get.Version
	case *storepb.Result_Put:
		version = &r.Put.Version
	case *storepb.Result_Increment:
		version = &r.Increment.Version
	case *storepb.Result_GetTtl:
		// No clock runs twice as fast as it should.
		left, set := int64(r.GetTtl.TtlMs), int64(want.GetGetTtl().GetTtlMs())
		if left > 0 && set > 0 && left <= set+millis(ttlSlack) && left >= set-millis(2*age+ttlSlack) {
			r.GetTtl.TtlMs = uint64(set)
		}
	}
	switch {
	case version == nil || *version == 0:
	case rewritten:
		*version = anyVersion
	default:
		m.seeVersion(key, version)
	}
}
