package keydialog

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// prediction is what holdfast.proto says about a call of Store.
type prediction struct {
	*Dialog
	dialog.Demand
	// keys is the model after the call.
	keys *Keys
	// errors has the codes with which the call must fail, if there are any. tolerated has those with
	// which it may.
	errors, tolerated []codes.Code
}

func (d *Dialog) predict(request proto.Message) *prediction {
	p := &prediction{Dialog: d, keys: d.Keys.Clone()}
	for _, m := range fields.Messages(request) {
		p.failIf(len(m.GetUnknown()) > 0, codes.InvalidArgument)
	}
	return p
}

func (p *prediction) failIf(fails bool, code codes.Code) {
	if fails {
		p.errors = append(p.errors, code)
	}
}

const maxKey, maxValue = 4 << 10, 1 << 20

// pageBytes is the size of keys and values at which a list over gRPC ends its page.
const pageBytes = 2 << 20

// key checks a key for which the call needs a permission.
func (p *prediction) key(key []byte, needs dialog.Permission) string {
	p.failIf(len(key) == 0 || len(key) > maxKey, codes.InvalidArgument)
	p.Need(dialog.Key(needs, string(key)))
	return string(key)
}

// duration checks a number of milliseconds.
func (p *prediction) duration(ms uint64, least, most time.Duration) time.Duration {
	p.failIf(ms < uint64(least.Milliseconds()) || ms > uint64(most.Milliseconds()), codes.InvalidArgument)
	return time.Duration(ms) * time.Millisecond
}

// lease checks the ID of a lease, and returns its TTL, which is 0 if it has ended.
func (p *prediction) lease(id string) time.Duration {
	p.failIf(!slices.Contains(p.granted, id), codes.InvalidArgument)
	if p.leaseTTLs[id] != 0 && !slices.Contains(p.leases, id) {
		p.Need(dialog.Operate)
	}
	if p.withdrawn && p.Condition.Grants != nil { // A lease also needs the permissions that it has used.
		p.tolerated = append(p.tolerated, codes.PermissionDenied)
	}
	return p.leaseTTLs[id]
}

// txn returns the response to a transaction. It takes the versions and the remaining TTLs from the
// real response, which may be nil, if the keys can have them.
func (p *prediction) txn(in *storepb.TxnRequest, got *storepb.TxnResponse) *storepb.TxnResponse {
	p.failIf(len(in.Conditions)+len(in.Operations) == 0, codes.InvalidArgument)
	holds := true
	for _, c := range in.Conditions {
		holds = p.holds(c) && holds
	}
	before := p.keys.Clone()
	out := &storepb.TxnResponse{Succeeded: true}
	for i, op := range in.Operations {
		var real *storepb.Result
		if i < len(got.GetResults()) {
			real = got.Results[i]
		}
		out.Results = append(out.Results, p.operation(op, real, in.Operations[i+1:]))
	}
	if holds {
		if mayProbeLease(in.Operations) {
			p.Grows = dialog.NoGrowth
		}
		return out
	}
	// It is not specified whether a false condition or an operation that is impossible is reported.
	p.tolerated = append(p.tolerated, p.errors...)
	p.errors = slices.DeleteFunc(slices.Clone(p.errors), func(c codes.Code) bool { return c != codes.InvalidArgument })
	p.keys = before
	p.Grows = dialog.NoGrowth
	return &storepb.TxnResponse{}
}

// mayProbeLease reports whether operations put a key with a lease, and delete it again. That needs
// no space if they do nothing else in its partition.
func mayProbeLease(ops []*storepb.Operation) bool {
	return slices.ContainsFunc(ops, func(put *storepb.Operation) bool {
		deletes := func(op *storepb.Operation) bool { return op.GetDelete() != nil && bytes.Equal(keyOf(op), keyOf(put)) }
		return put.GetPut().GetLease() != "" && slices.ContainsFunc(ops, deletes)
	})
}

func (p *prediction) holds(c *storepb.Condition) bool {
	e, found := p.keys.Get(p.key(c.Key, dialog.Read))
	switch expect := c.Expect.(type) {
	case *storepb.Condition_Value:
		return found && e.Value == string(expect.Value)
	case *storepb.Condition_Version:
		return found != (expect.Version == 0) && e.Version == expect.Version
	}
	p.failIf(!c.GetAbsent(), codes.InvalidArgument)
	return !found
}

func keyOf(op *storepb.Operation) []byte {
	return slices.Concat(op.GetGet().GetKey(), op.GetGetTtl().GetKey(), op.GetPut().GetKey(), op.GetDelete().GetKey(),
		op.GetIncrement().GetKey(), op.GetSetTtl().GetKey())
}

// version returns the version that a result must have. All writes of a transaction share one, so a
// key has it for certain only after its last write.
func (p *prediction) version(key string, real uint64, later []*storepb.Operation) uint64 {
	rewritten := slices.ContainsFunc(later, func(op *storepb.Operation) bool {
		return op.GetGet() == nil && op.GetGetTtl() == nil && string(keyOf(op)) == key
	})
	e, found := p.keys.Get(key)
	if found && real != 0 && (rewritten && e.Version == 0 || p.keys.SeeVersion(key, real)) {
		return real
	}
	return e.Version + uint64(count(found && e.Version == real)) // This differs from the real one.
}

func (p *prediction) operation(op *storepb.Operation, real *storepb.Result, later []*storepb.Operation) *storepb.Result {
	e, found := p.keys.Get(string(keyOf(op)))
	switch r := op.Request.(type) {
	case *storepb.Operation_Get:
		key := p.key(r.Get.Key, dialog.Read)
		out := &storepb.GetResponse{Found: found, Value: []byte(e.Value), Version: p.version(key, real.GetGet().GetVersion(), later)}
		return &storepb.Result{Response: &storepb.Result_Get{Get: out}}
	case *storepb.Operation_GetTtl:
		p.key(r.GetTtl.Key, dialog.Read)
		out := &storepb.GetTTLResponse{Found: found, TtlMs: remaining(real.GetGetTtl().GetTtlMs(), e.TTL)}
		return &storepb.Result{Response: &storepb.Result_GetTtl{GetTtl: out}}
	case *storepb.Operation_Put:
		out := &storepb.PutResponse{Version: p.version(p.put(r.Put), real.GetPut().GetVersion(), later)}
		return &storepb.Result{Response: &storepb.Result_Put{Put: out}}
	case *storepb.Operation_Delete:
		out := &storepb.DeleteResponse{Found: p.keys.Delete(p.key(r.Delete.Key, dialog.Write))}
		return &storepb.Result{Response: &storepb.Result_Delete{Delete: out}}
	case *storepb.Operation_Increment:
		key := p.key(r.Increment.Key, dialog.ReadWrite)
		sum, ok := p.keys.sum(key, r.Increment.Delta)
		p.failIf(!ok, codes.FailedPrecondition)
		p.store(key, Entry{Value: strconv.FormatInt(sum, 10)}, r.Increment.KeepTtl)
		out := &storepb.IncrementResponse{Value: sum, Version: p.version(key, real.GetIncrement().GetVersion(), later)}
		return &storepb.Result{Response: &storepb.Result_Increment{Increment: out}}
	case *storepb.Operation_SetTtl:
		out := &storepb.SetTTLResponse{Found: found, Changed: p.setTTL(r.SetTtl)}
		return &storepb.Result{Response: &storepb.Result_SetTtl{SetTtl: out}}
	}
	p.failIf(true, codes.InvalidArgument)
	return nil
}

// remaining returns the real number of milliseconds if a TTL can have that many left.
func remaining(realMs uint64, ttl time.Duration) uint64 {
	if FitsTTL(time.Duration(realMs)*time.Millisecond, ttl) {
		return realMs
	}
	return uint64(ttl.Milliseconds())
}

func (p *prediction) put(in *storepb.PutRequest) (key string) {
	key = p.key(in.Key, dialog.Write)
	p.failIf(count(in.TtlMs != 0)+count(in.Lease != "")+count(in.KeepTtl) > 1, codes.InvalidArgument)
	e := Entry{Value: string(in.Value), TTL: p.duration(in.TtlMs, 0, maxTTL), Lease: in.Lease}
	if in.Lease != "" {
		p.key(in.Key, dialog.ReadWrite)
		e.TTL = p.lease(in.Lease)
		p.failIf(e.TTL == 0, codes.NotFound)
		if e.TTL != 0 && len(key) > smallValue/2 {
			p.bulkyLeases[in.Lease] = true
		}
	}
	p.store(key, e, in.KeepTtl)
	return key
}

func (p *prediction) store(key string, e Entry, keepTTL bool) {
	if old, _ := p.keys.Get(key); keepTTL {
		e.TTL = old.TTL
		e.Lease = old.Lease
	}
	p.keys.Put(key, e)
	p.Grows = dialog.BulkGrowth
	p.MayGrow = dialog.BulkGrowth
}

func (p *prediction) setTTL(in *storepb.SetTTLRequest) (changed bool) {
	key := p.key(in.Key, dialog.ReadWrite)
	ttl := p.duration(in.TtlMs, 0, maxTTL)
	e, found := p.keys.Get(key)
	changed = found && (e.TTL == 0 && ttl != 0 || e.TTL != 0 && !in.IfNoTtl)
	if old, _ := p.Keys.Get(key); len(old.Value) > smallValue {
		p.MayGrow = dialog.BulkGrowth
	}
	if changed && len(e.Value) > smallValue {
		p.Grows = dialog.BulkGrowth
	}
	if changed {
		p.keys.Put(key, Entry{Value: e.Value, TTL: ttl})
	}
	return changed
}

// span returns the range that the fields of a request select, and needs a permission for it.
func (p *prediction) span(needs dialog.Permission, prefix, start, end []byte) dialog.Need {
	span := dialog.Prefix(needs, string(prefix))
	span.From = max(span.From, string(start))
	if len(end) > 0 && (span.To == "" || string(end) < span.To) {
		span.To = string(end)
	}
	if !span.Contains(span.From) {
		p.tolerated = append(p.tolerated, codes.InvalidArgument)
	}
	p.Need(span)
	return span
}

// listPage predicts a list over gRPC, which ends with the pair that fills its page.
func (p *prediction) listPage(in *storepb.ListRequest, got *storepb.ListResponse) *storepb.ListResponse {
	out := p.list(in, got)
	size := 0
	for i, entry := range out.Entries {
		if size >= pageBytes {
			return &storepb.ListResponse{Entries: out.Entries[:i], Count: uint64(i), More: true}
		}
		size += len(entry.Key) + len(entry.Value)
	}
	return out
}

// list predicts a list in the Go client, which has no pages.
func (p *prediction) list(in *storepb.ListRequest, got *storepb.ListResponse) *storepb.ListResponse {
	start := in.Start
	end := in.End
	switch after := string(in.After); {
	case after == "":
	case !in.Reverse:
		start = []byte(max(string(start), after+"\x00"))
	case len(end) == 0 || after < string(end):
		end = in.After
	}
	keys := p.keys.Range(p.span(dialog.Read, in.Prefix, start, end))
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
	for i, key := range keys {
		entry := &storepb.Entry{Key: []byte(key)}
		if i < len(got.GetEntries()) && string(got.Entries[i].Key) == key {
			entry.Version = p.version(key, got.Entries[i].Version, nil)
		}
		if e, _ := p.keys.Get(key); !in.KeysOnly {
			entry.Value = []byte(e.Value)
		}
		out.Entries = append(out.Entries, entry)
		out.Count++
	}
	return out
}

func (p *prediction) deleteRange(in *storepb.DeleteRangeRequest, _ *storepb.DeleteRangeResponse) *storepb.DeleteRangeResponse {
	p.failIf(in.AllKeys != (len(in.Prefix)+len(in.Start)+len(in.End) == 0), codes.InvalidArgument)
	keys := p.keys.Range(p.span(dialog.ReadWrite, in.Prefix, in.Start, in.End))
	for _, key := range keys {
		p.keys.Delete(key)
	}
	return &storepb.DeleteRangeResponse{Deleted: uint64(len(keys))}
}
