package clients

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// rejectCalls requires, in the background, that rejected transactions do not extend a lease that
// they use. It gives up at any error, since other checks cover those.
func (d *leaseHolderDriver) rejectCalls(a *actor) {
	// The lease must be older than the error of a TTL, or a renewal would not show.
	const ttl, age = 10 * time.Second, ttlSlack * 3 / 2
	if _, fewLeases := d.plan.Limits[limit.Leases]; fewLeases || !d.upgraded() {
		return
	}
	s := d.stream("tenant/rejected", 0)
	d.endings.start(d.Run, "the end of the rejected transactions", func() {
		l, err := d.grant(a, s, ttl)
		if err != nil {
			return
		}
		if l.attach(s) == nil && sleep.For(d.ctx, age) {
			l.requireNotRenewed(s)
		}
		_ = insist(d.ctx, "", func(int) error { return l.revoke(s) }) // finish reports a delay
	})
}

// requireNotRenewed puts a key of the lease again, in transactions that must fail. The lease must
// have a key, and nobody may renew it.
func (l *storeLease) requireNotRenewed(s *rand.Rand) {
	key := l.keys[0].key
	text := fmt.Appendf(nil, "lasting/%x", s.Uint64())
	remaining := func() time.Duration { // 0 after an error
		out, _ := callAnyNode(l.actor, s, storepb.StoreClient.GetTTL, &storepb.GetTTLRequest{Key: key})
		return time.Duration(out.GetTtlMs()) * time.Millisecond
	}
	put := &storepb.Operation{Request: &storepb.Operation_Put{Put: &storepb.PutRequest{Key: key, Value: key, Lease: l.String()}}}
	increment := &storepb.Operation{Request: &storepb.Operation_Increment{Increment: &storepb.IncrementRequest{Key: text, Delta: 1}}}
	impossible := &storepb.Condition{Key: key, Expect: &storepb.Condition_Value{Value: text}}
	before := remaining()
	if before == 0 || l.do(s, client.Op{Kind: client.KindPut, Key: text, Value: text}).err != nil {
		return
	}
	for _, txn := range []*storepb.TxnRequest{
		{Operations: []*storepb.Operation{put, increment}},
		{Operations: []*storepb.Operation{put}, Conditions: []*storepb.Condition{impossible}},
	} {
		callAnyNode(l.actor, s, storepb.StoreClient.Txn, txn)
		if after := remaining(); after > before+ttlSlack {
			l.wrong("renewed", "key %q had %v left, and has %v after the rejected transaction {%v}", key, before, after, txn)
		} else if after > 0 {
			l.run.count("TTLs compared after a rejected transaction", 1)
		}
	}
}
