package clients

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/leases"
)

// ttlSlack bounds the error of a remaining TTL that a node reports. The time of leases advances in
// steps.
const ttlSlack = time.Second

// storeLease is a lease of the Store service. Each of its calls goes to any node, and is checked
// against what the earlier calls have shown.
type storeLease struct {
	*actor
	id  uint64
	ttl time.Duration
	// exact is set if the lease must end in all partitions at once, which takes feature level 8.
	exact bool

	// keys are the keys that may be attached, and detached those that have left the lease. held are
	// the locks that it has not begun to release. inDoubt is set once a call of Lock or Unlock may
	// still take effect. Only one goroutine at a time uses these fields.
	keys     []leasedKey
	detached [][]byte
	held     []*holding
	inDoubt  bool

	mu sync.Mutex
	// aliveUntil is the earliest time at which the lease may expire.
	aliveUntil time.Time
	// revocations counts the calls of RevokeLease that may have been applied.
	revocations int
	// expiredBy is when a response first showed that the lease had expired.
	expiredBy time.Time
	// ended is the event at which a call first reported the end of the lease, or 0.
	ended    int64
	endedHow string
}

// leasedKey is a key that was put with a lease. Its value is the key.
type leasedKey struct {
	key          []byte
	acknowledged bool
}

// callAnyNode makes a call of Store with a timeout, which is sometimes short.
func callAnyNode[In, Out any](a *actor, s *rand.Rand, method storeMethod[In, Out], in *In) (out *Out, got reply) {
	ctx, cancel := a.context(s)
	defer cancel()
	f := a.anyStore(s)
	got = a.counted(f.name(), func() reply {
		out, got = callStore(ctx, f, method, in)
		return got
	})
	return out, got
}

func (a *actor) grantLease(s *rand.Rand, ttl time.Duration) (*storeLease, error) {
	sent, exact := time.Now(), a.run.upgraded()
	out, got := callAnyNode(a, s, storepb.StoreClient.GrantLease, &storepb.GrantLeaseRequest{TtlMs: uint64(millis(ttl))})
	if got.err != nil {
		return nil, got.err
	}
	id, err := strconv.ParseUint(out.Lease, 16, 64)
	if err != nil {
		a.run.violate(OracleOutcomes, "results", "client %d was granted the lease %q", a.number, out.Lease)
		return nil, err
	}
	a.run.count("Store leases granted", 1)
	return &storeLease{actor: a, id: id, ttl: ttl, exact: exact, aliveUntil: sent.Add(a.run.minLifetime(ttl))}, nil
}

func (l *storeLease) String() string { return leaseName(l.id) }

// prefix returns the prefix of the lease's keys.
func (l *storeLease) prefix() []byte { return []byte("tenant/" + l.String() + "/") }

func (l *storeLease) wrong(aspect, format string, args ...any) {
	l.run.violate(leases.Oracle, aspect, "client %d, lease %s with a TTL of %v: %s", l.number, l, l.ttl, fmt.Sprintf(format, args...))
}

// certainUntil returns the time before which the lease cannot have ended.
func (l *storeLease) certainUntil() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.revocations > 0 {
		return time.Time{}
	}
	return l.aliveUntil
}

func (l *storeLease) certain() bool { return time.Now().Before(l.certainUntil()) }

// end returns how the end of the lease was reported, or "".
func (l *storeLease) end() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endedHow
}

// sawLoss is called after a response that only the end of the lease explains.
func (l *storeLease) sawLoss(how string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.revocations > 0 {
		return
	}
	if l.expiredBy.IsZero() {
		l.expiredBy = time.Now()
	}
	if early := time.Until(l.aliveUntil); early > 0 {
		l.wrong("early", "%s at least %v before its end", how, early)
	}
}

// sawEnd is called after a call has reported that the lease has ended.
func (l *storeLease) sawEnd(how string) {
	l.sawLoss(how)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended, l.endedHow = cmp.Or(l.ended, l.run.tick()), cmp.Or(l.endedHow, how)
}

// sawAlive is called after a call that began at an event has found the lease, or something of it.
func (l *storeLease) sawAlive(called int64, aspect, how string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.exact && l.ended != 0 && l.ended < called {
		l.wrong(aspect, "%s after %s", how, l.endedHow)
	}
}

// used checks the reply to a call that needs the lease.
func (l *storeLease) used(method string, called int64, got *reply) {
	if status.Code(got.err) == codes.NotFound {
		l.sawEnd(method + " failed with NOT_FOUND")
	} else if got.err == nil && !got.ConditionFailed {
		l.sawAlive(called, "came-back", method+" succeeded")
	}
}

// keepAlive renews the lease once.
func (l *storeLease) keepAlive(s *rand.Rand) error {
	called := l.run.ledger.Now()
	out, got := callAnyNode(l.actor, s, storepb.StoreClient.KeepAlive, &storepb.KeepAliveRequest{Lease: l.String()})
	l.used("KeepAlive", called.Event, &got)
	if got.err != nil {
		return got.err
	}
	l.run.count("Store leases renewed", 1)
	until := called.Time.Add(l.run.minLifetime(l.ttl))
	l.mu.Lock()
	defer l.mu.Unlock()
	if until.After(l.aliveUntil) {
		l.aliveUntil = until
	}
	if !l.expiredBy.IsZero() && l.expiredBy.Before(until) {
		l.wrong("early", "it was renewed, but had lost a key or ended at least %v before the end of that renewal", until.Sub(l.expiredBy))
	}
	if out.TtlMs != uint64(millis(l.ttl)) {
		l.wrong("ttl", "KeepAlive returned a TTL of %d ms", out.TtlMs)
	}
	return nil
}

// renew keeps the lease alive until stop is called. A call does not wait for the previous one,
// whose node may be cut off.
func (l *storeLease) renew(s *rand.Rand) (stop func()) {
	ctx, stop := context.WithCancel(l.run.ctx)
	s = fork(s)
	l.run.background.Go(func() {
		for sleep.For(ctx, l.ttl/3) && l.end() == "" {
			s := fork(s)
			l.run.background.Go(func() { _ = l.keepAlive(s) }) // the next call may succeed
		}
	})
	return stop
}

// inspect calls GetLease.
func (l *storeLease) inspect(s *rand.Rand) error {
	called, until := l.run.tick(), l.certainUntil()
	out, got := callAnyNode(l.actor, s, storepb.StoreClient.GetLease, &storepb.GetLeaseRequest{Lease: l.String()})
	switch left := time.Duration(out.GetRemainingMs()) * time.Millisecond; {
	case got.err != nil:
	case !out.Found:
		l.sawEnd("GetLease did not find it")
	case out.TtlMs != uint64(millis(l.ttl)) || left <= 0 || left > l.ttl+ttlSlack || left < time.Until(until)-ttlSlack*6/10:
		l.wrong("ttl", "GetLease returned %v, and it lasts for at least another %v", out, max(time.Until(until), 0))
	default:
		l.sawAlive(called, "came-back", "GetLease found it")
	}
	return got.err
}

// revoke calls RevokeLease.
func (l *storeLease) revoke(s *rand.Rand) error {
	count := func(n int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.revocations += n
	}
	called, until := l.run.tick(), l.certainUntil()
	count(1)
	out, got := callAnyNode(l.actor, s, storepb.StoreClient.RevokeLease, &storepb.RevokeLeaseRequest{Lease: l.String()})
	switch {
	case got.outcome == history.Failed:
		count(-1)
	case got.err != nil:
	case out.Found:
		l.run.count("Store leases revoked", 1)
		l.sawAlive(called, "came-back", "RevokeLease found it")
		l.sawEnd("RevokeLease returned")
	case time.Now().Before(until):
		l.wrong("early", "RevokeLease did not find it at least %v before its end", time.Until(until))
		fallthrough
	default:
		l.sawEnd("RevokeLease did not find it")
	}
	return got.err
}

// attach puts new keys with the lease, which are in any partitions.
func (l *storeLease) attach(s *rand.Rand) error {
	op := client.Op{Kind: client.KindBatch}
	for range plan.Pick(s, 1, 1, 2, 3) {
		key := fmt.Appendf(l.prefix(), "%x", s.Uint32())
		op.Items = append(op.Items, client.Item{Kind: plan.Pick(s, client.KindPut, client.KindPutIfAbsent), Key: key, Value: key, Lease: l.id})
	}
	items := op.Items
	if len(items) == 1 {
		op = client.Op{Kind: client.KindPut, Key: items[0].Key, Value: items[0].Value, Lease: l.id}
	}
	ctx, cancel := l.context(s)
	defer cancel()
	called, f := l.run.tick(), l.anyStore(s)
	got := l.observe(f, &op, func() reply { return f.execute(ctx, s, &op) })
	l.used("Put", called, &got)
	if got.ConditionFailed || l.exact && status.Code(got.err) == codes.InvalidArgument {
		l.wrong("refused", "%d new keys could not be put (condition failed: %t, error: %v)", len(items), got.ConditionFailed, got.err)
	}
	if got.err == nil && len(items) > 1 {
		l.run.count("transactions with several keys of a Store lease", 1)
	}
	for i := 0; i < len(items) && got.outcome != history.Failed; i++ {
		l.keys = append(l.keys, leasedKey{items[i].Key, got.err == nil})
	}
	return got.err
}

// rewrite writes a key of the lease on any front end, so that it either stays attached or leaves
// the lease. The ledger requires that it then outlives the lease.
func (l *storeLease) rewrite(s *rand.Rand) error {
	i := slices.IndexFunc(l.keys, func(k leasedKey) bool { return k.acknowledged })
	if i < 0 {
		return nil
	}
	key := l.keys[i].key
	op := plan.Pick(s,
		client.Op{Kind: client.KindCASValue, Key: key, ExpectValue: key, Value: key, KeepTTL: true},
		client.Op{Kind: client.KindExpire, Key: key, TTL: time.Hour, ExpireIf: core.IfNoTTL},
		client.Op{Kind: client.KindPut, Key: key, Value: []byte("detached")},
		client.Op{Kind: client.KindExpire, Key: key},
	)
	if !op.KeepTTL && op.ExpireIf == 0 {
		l.keys, l.detached = slices.Delete(l.keys, i, i+1), append(l.detached, key)
	}
	if s.IntN(2) == 0 {
		return l.do(s, op).err
	}
	ctx, cancel := l.context(s)
	defer cancel()
	return l.doOn(ctx, s, l.anyStore(s), op).err
}

// readKeys reads the keys of the lease on any front end. They must exist for as long as the lease
// does, and no longer.
func (l *storeLease) readKeys(s *rand.Rand) error {
	called, found, got := l.run.tick(), map[string]client.ItemResult{}, reply{}
	keys := slices.Clone(l.detached)
	for _, k := range l.keys {
		keys = append(keys, k.key)
	}
	ctx, cancel := l.context(s)
	defer cancel()
	switch s.IntN(4) {
	case 0:
		got = l.scan(ctx, s, client.Op{Kind: client.KindScan, Prefix: l.prefix()})
		found = resultsByKey(got.Pairs)
	case 1:
		got = l.list(ctx, l.pick(s), client.ListSpec{Prefix: l.prefix()}, nil)
		found = resultsByKey(got.Pairs)
	default:
		for i := len(keys) - 1; i >= 0 && got.err == nil; i-- { // the newest key is the most likely to remain
			got = l.doOn(ctx, s, l.pick(s), client.Op{Kind: client.KindGet, Key: keys[i], Follower: s.IntN(4) == 0})
			found[string(keys[i])] = got.ItemResult
		}
	}
	for i := 0; i < len(l.keys) && got.err == nil; i++ {
		if k := l.keys[i]; found[string(k.key)].Found {
			l.sawAlive(called, "outlived", fmt.Sprintf("key %q was read", k.key))
			if l.end() != "" && !l.exact {
				return fmt.Errorf("key %q has outlived its lease", k.key)
			}
		} else if k.acknowledged {
			l.sawLoss(fmt.Sprintf("key %q was gone", k.key))
		}
	}
	return got.err
}

// requireGone is called after the end of the lease was reported. Nothing of it may be visible, and
// it must not come back.
func (l *storeLease) requireGone(s *rand.Rand) error {
	checks := []func(*rand.Rand) error{l.readKeys, l.requireUnlocked}
	if s.IntN(2) == 0 {
		slices.Reverse(checks)
	}
	for _, check := range checks {
		if err := check(s); err != nil {
			return err
		}
	}
	l.run.count("keys and locks of ended Store leases looked for", len(l.keys)+len(l.held))
	// These calls check their own replies, and most of them fail.
	_ = plan.Pick(s, l.keepAlive, l.inspect, l.revoke, l.attach, l.lockAlone)(s)
	return nil
}
