package clients

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// storeDialog makes random calls of Store, one after the other, on keys that nobody else uses. It
// compares every field of every response with a model.
type storeDialog struct {
	*storeLease
	random *rand.Rand
	model  storeModel
	prefix string
	began  time.Time
	// lost is set once the model no longer knows the keys.
	lost bool
}

// converse plays a dialog. It returns the last error that the model has not predicted.
func (l *storeLease) converse(s *rand.Rand) (err error) {
	const calls = 24
	d := &storeDialog{
		storeLease: l, random: s, model: storeModel{map[string]modelKey{}, uint64(millis(l.ttl))},
		prefix: fmt.Sprintf("dialog/%x/", s.Uint32()), began: time.Now(),
	}
	for i := 0; i < calls && !d.lost && (i < 2 || l.certain()); i++ {
		if failed := plan.Pick(s, d.txn, d.txn, d.txn, d.txn, d.txn, d.txn, d.list, d.list, d.deleteRange, d.mistake)(); l.unlessImpossible(failed) != nil {
			err = failed
		}
	}
	return err
}

// key draws one of a few keys, some of which begin with others.
func (d *storeDialog) key() []byte {
	return []byte(d.prefix + plan.Pick(d.random, "a", "a\x00", "a\xff", "b", "b{t}"))
}

// bound draws a key, or nil.
func (d *storeDialog) bound() []byte { return plan.Pick(d.random, nil, nil, d.key()) }

func (d *storeDialog) value() []byte {
	return []byte(plan.Pick(d.random, "", "1", "-7", "42", "text", fmt.Sprint(int64(math.MaxInt64))))
}

func (d *storeDialog) flag() bool { return d.random.IntN(2) == 0 }

func (d *storeDialog) ttlMs() uint64 {
	return uint64(millis(plan.Pick(d.random, time.Hour, 3*time.Hour, 2000*time.Hour)))
}

func (d *storeDialog) operation() *storepb.Operation {
	s, key := d.random, d.key()
	put := plan.Pick(s, &storepb.PutRequest{}, &storepb.PutRequest{KeepTtl: true}, &storepb.PutRequest{TtlMs: d.ttlMs()}, &storepb.PutRequest{Lease: d.String()})
	put.Key, put.Value = key, d.value()
	increment := &storepb.IncrementRequest{Key: key, Delta: plan.Pick[int64](s, 1, 0, -3, 1<<40), KeepTtl: d.flag()}
	setTTL := &storepb.SetTTLRequest{Key: key, TtlMs: plan.Pick(s, 0, d.ttlMs(), d.ttlMs()), IfNoTtl: d.flag()}
	return plan.Pick(s, []*storepb.Operation{
		{Request: &storepb.Operation_Put{Put: put}},
		{Request: &storepb.Operation_Put{Put: put}},
		{Request: &storepb.Operation_Put{Put: put}},
		{Request: &storepb.Operation_Get{Get: &storepb.GetRequest{Key: key}}},
		{Request: &storepb.Operation_GetTtl{GetTtl: &storepb.GetTTLRequest{Key: key}}},
		{Request: &storepb.Operation_Delete{Delete: &storepb.DeleteRequest{Key: key}}},
		{Request: &storepb.Operation_Increment{Increment: increment}},
		{Request: &storepb.Operation_Increment{Increment: increment}},
		{Request: &storepb.Operation_SetTtl{SetTtl: setTTL}},
		{Request: &storepb.Operation_SetTtl{SetTtl: setTTL}},
	}...)
}

// condition draws a condition that usually holds.
func (d *storeDialog) condition() *storepb.Condition {
	key := d.key()
	k, found := d.model.keys[string(key)]
	for {
		c := plan.Pick(d.random, []*storepb.Condition{
			{Key: key, Expect: &storepb.Condition_Absent{Absent: true}},
			{Key: key, Expect: &storepb.Condition_Value{Value: plan.Pick(d.random, k.value, d.value())}},
			{Key: key, Expect: &storepb.Condition_Version{Version: plan.Pick(d.random, 0, k.version, k.previous)}},
		}...)
		if d.model.holds(c) || d.random.IntN(8) == 0 || found && k.version == 0 && d.flag() {
			return c
		}
	}
}

// txn makes a transaction or a single call. If that has changed keys, it reads them back.
func (d *storeDialog) txn() error {
	in := &storepb.TxnRequest{}
	for range plan.Pick(d.random, 0, 0, 0, 1, 3) {
		in.Conditions = append(in.Conditions, d.condition())
	}
	for range plan.Pick(d.random, 1, 1, 2, 5) {
		in.Operations = append(in.Operations, d.operation())
	}
	if err := d.execute(in); err != nil || d.lost || d.flag() {
		return err
	}
	back := &storepb.TxnRequest{}
	for _, op := range in.Operations {
		key := keyOfOperation(op)
		back.Operations = append(back.Operations,
			&storepb.Operation{Request: &storepb.Operation_Get{Get: &storepb.GetRequest{Key: key}}},
			&storepb.Operation{Request: &storepb.Operation_GetTtl{GetTtl: &storepb.GetTTLRequest{Key: key}}})
	}
	return d.execute(back)
}

func (d *storeDialog) execute(in *storepb.TxnRequest) error {
	want, after := d.model.txn(in)
	var out *storepb.TxnResponse
	var got reply
	sent := time.Now()
	if len(in.Operations) == 1 && in.Conditions == nil {
		ctx, cancel := d.context(d.random)
		defer cancel()
		out, got = d.anyStore(d.random).oneByOne(ctx, in.Operations)
	} else {
		out, got = callAnyNode(d.actor, d.random, storepb.StoreClient.Txn, in)
	}
	diskWasFull := rejectedFor(got.err, kvpb.Reason_NO_SPACE) && d.run.diskMayBeFull(sent)
	if status.Code(got.err) == codes.FailedPrecondition && !needsUpgrade(got.err) && !diskWasFull {
		// It is not specified whether a false condition or an impossible increment is reported.
		if unconditional, _ := d.model.txn(&storepb.TxnRequest{Operations: in.Operations}); unconditional != nil {
			d.compare(in, status.Convert(got.err).Proto(), want)
		}
		return nil
	}
	if got.err != nil {
		return d.failed(&got)
	}
	d.model.keys = after
	for i := range min(len(out.Results), len(want.GetResults())) {
		key := keyOfOperation(in.Operations[i])
		rewritten := slices.ContainsFunc(in.Operations[i+1:], func(op *storepb.Operation) bool {
			return op.GetGet() == nil && op.GetGetTtl() == nil && slices.Equal(keyOfOperation(op), key)
		})
		d.model.blur(key, out.Results[i], want.Results[i], rewritten, time.Since(d.began))
	}
	d.compare(in, out, want)
	return nil
}

// diskMayBeFull reports whether a node may have considered its disk full at any time since t.
func (r *Run) diskMayBeFull(t time.Time) bool {
	// A node that has started on a full disk measures it again after 10 s, and tells its peers.
	const noticedWithin = 12 * time.Second
	return slices.ContainsFunc(r.plan.Faults, func(f plan.Fault) bool {
		hasBegun := time.Since(r.began) >= r.scaled(f.At)
		latestEnd := r.began.Add(r.scaled(r.plan.TriggerDeadline(&f) + f.For))
		return f.Kind == plan.FullDisk && hasBegun && t.Before(latestEnd.Add(noticedWithin))
	})
}

// failed handles an error that the model has not predicted. If the call was not applied, the
// following calls require that the keys are unchanged.
func (d *storeDialog) failed(got *reply) error {
	d.lost = d.lost || got.outcome == history.Unknown
	if status.Code(got.err) == codes.NotFound {
		d.sawEnd("a transaction failed with NOT_FOUND")
	}
	return got.err
}

func (d *storeDialog) compare(in, got, want proto.Message) {
	d.run.count("responses of Store compared with a model", 1)
	if !proto.Equal(got, want) && d.certain() { // otherwise the keys of the lease may be gone
		d.lost = true
		d.run.violate(OracleStore, "response", "client %d sent {%v}, and got {%v} in place of {%v}", d.number, in, got, want)
	}
}

// keys draws a range within the prefix, with or without naming the prefix.
func (d *storeDialog) keys() (prefix, start, end []byte) {
	prefix, start, end = []byte(d.prefix+plan.Pick(d.random, "", "", "a")), d.bound(), d.bound()
	if start != nil && end != nil {
		if c := slices.Compare(start, end); c == 0 {
			return prefix, start, nil
		} else if c > 0 {
			start, end = end, start
		}
		prefix = plan.Pick(d.random, nil, prefix)
	}
	return prefix, start, end
}

func (d *storeDialog) list() error {
	in := &storepb.ListRequest{After: d.bound(), Limit: d.random.Uint32N(4), Reverse: d.flag(), KeysOnly: d.flag(), CountOnly: d.random.IntN(4) == 0}
	in.Prefix, in.Start, in.End = d.keys()
	out, got := callAnyNode(d.actor, d.random, storepb.StoreClient.List, in)
	if got.err != nil {
		return got.err
	}
	for _, e := range out.Entries {
		d.model.seeVersion(e.Key, &e.Version)
	}
	d.compare(in, out, d.model.list(in))
	return nil
}

func (d *storeDialog) deleteRange() error {
	in := &storepb.DeleteRangeRequest{}
	in.Prefix, in.Start, in.End = d.keys()
	out, got := callAnyNode(d.actor, d.random, storepb.StoreClient.DeleteRange, in)
	if got.err != nil {
		return d.failed(&got)
	}
	keys := d.model.selected(in.Prefix, in.Start, in.End)
	for _, key := range keys {
		delete(d.model.keys, key)
	}
	d.compare(in, out, &storepb.DeleteRangeResponse{Deleted: uint64(len(keys))})
	return nil
}

// mistake sends a transaction with one invalid part, which must be rejected as a whole.
func (d *storeDialog) mistake() error {
	put, condition := &storepb.PutRequest{Key: d.key(), Value: []byte("mistaken")}, d.condition()
	in := &storepb.TxnRequest{
		Conditions: []*storepb.Condition{condition},
		Operations: []*storepb.Operation{d.operation(), {Request: &storepb.Operation_Put{Put: put}}},
	}
	unknownField := func(m proto.Message) func() {
		return func() {
			m.ProtoReflect().SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 99, protowire.VarintType), 1))
		}
	}
	plan.Pick(d.random,
		unknownField(in), unknownField(put), unknownField(condition),
		func() { put.Key = nil },
		func() { put.TtlMs = math.MaxUint64 / plan.Pick[uint64](d.random, 1, 2, 1000) },
		func() { put.TtlMs, put.KeepTtl = d.ttlMs(), true },
		func() { put.TtlMs, put.Lease = d.ttlMs(), d.String() },
		func() { put.KeepTtl, put.Lease = true, d.String() },
		func() { put.Lease = plan.Pick(d.random, "0", "1", "no lease") },
		func() { condition.Expect = &storepb.Condition_Absent{} },
		func() { condition.Expect = nil },
		func() { in.Operations[0].Request = nil },
	)()
	out, got := callAnyNode(d.actor, d.random, storepb.StoreClient.Txn, in)
	if got.err == nil {
		d.lost = true
		d.run.violate(OracleStore, "accepted", "client %d sent the invalid transaction {%v}, and got {%v}", d.number, in, out)
	} else if status.Code(got.err) != codes.InvalidArgument {
		return got.err
	}
	return nil
}
