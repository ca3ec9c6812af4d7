package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/leases"
)

// leaseDriver writes keys that expire, renews some of them, and reads them until they are gone.
type leaseDriver struct {
	*Run
	keys []*expiringKey
}

// expiringKey follows one key from its write to its expiry.
type expiringKey struct {
	leases.Key
	*actor
	random *rand.Rand
	// lease is 0 if the key has a TTL of its own.
	lease uint64
	// aliveUntil is the earliest time at which the key may expire.
	aliveUntil time.Time
	// gone is closed once the key was seen missing, or if it was never written.
	gone chan struct{}
}

func newLeases(r *Run) driver {
	d := &leaseDriver{Run: r}
	for i, spec := range leases.Workload.Of(r.plan) {
		k := &expiringKey{Key: spec, actor: r.actor(spec.Client), random: r.stream("leases", i), gone: make(chan struct{})}
		if spec.Renewals > 0 && k.random.IntN(2) == 0 {
			k.lease = k.random.Uint64() | kvop.LeaseBit
		}
		d.keys = append(d.keys, k)
	}
	return d
}

func (d *leaseDriver) start() {
	for _, k := range d.keys {
		d.background.Go(func() {
			if d.until(k.At) && k.follow() {
				close(k.gone)
			}
		})
	}
}

func (d *leaseDriver) finish(ctx context.Context) error {
	for _, k := range d.keys {
		select {
		case <-k.gone:
		case <-ctx.Done():
			return fmt.Errorf("key %q with a TTL of %v has not expired", k.Key.Key, k.TTL)
		}
	}
	return nil
}

// follow returns true when the key is gone, and false if the run ends first.
func (k *expiringKey) follow() bool {
	const stepsPerTTL, minStep = 6, 50 * time.Millisecond
	key, value := []byte(k.Key.Key), []byte("expiring")
	if k.extend(k.create(key, value)).outcome == history.Failed {
		return true
	}
	for renewals := k.Renewals; sleep.For(k.run.ctx, max(k.TTL/stepsPerTTL, minStep)); {
		switch step := k.random.IntN(4); {
		case step < 2 && renewals > 0 && !k.run.healed():
			renewals--
			op := client.Op{Kind: client.KindExpire, Key: key, TTL: k.TTL}
			if k.lease != 0 {
				op = client.Op{Kind: client.KindKeepLease, Key: key, Lease: k.lease}
			}
			if got := k.extend(op); got.outcome == history.OK && !got.Applied {
				k.requireDue("it could not be renewed")
			}
		case step == 2 && k.Renewals%2 == 0: // succeeds only while the key exists, and must keep its TTL
			k.do(k.random, client.Op{Kind: client.KindCASValue, Key: key, ExpectValue: value, Value: value, KeepTTL: true})
		case k.read(key):
			return true
		}
	}
	return false
}

// create returns one of the operations that write the key with its TTL.
func (k *expiringKey) create(key, value []byte) client.Op {
	switch {
	case k.lease != 0:
		return client.Op{Kind: client.KindBatch, Items: []client.Item{
			{Kind: client.KindBeginLease, Key: key, Lease: k.lease, TTL: k.TTL}, {Kind: client.KindPut, Key: key, Value: value, Lease: k.lease},
		}}
	case k.random.IntN(4) == 0: // only the second TTL may count
		return client.Op{Kind: client.KindBatch, Items: []client.Item{
			{Kind: client.KindPut, Key: key, Value: value, TTL: time.Millisecond}, {Kind: client.KindExpire, Key: key, TTL: k.TTL},
		}}
	}
	return client.Op{Kind: plan.Pick(k.random, client.KindPut, client.KindPut, client.KindPutIfAbsent), Key: key, Value: value, TTL: k.TTL}
}

// extend executes an operation that starts the key's TTL anew.
func (k *expiringKey) extend(op client.Op) reply {
	called := time.Now()
	got := k.do(k.random, op)
	if got.outcome == history.OK && !got.ConditionFailed && (got.Applied || op.Kind == client.KindBatch) {
		k.aliveUntil = called.Add(k.run.minLifetime(k.TTL))
	}
	return got
}

// read reports whether the key is gone.
func (k *expiringKey) read(key []byte) bool {
	op := client.Op{Kind: client.KindGet, Key: key, ReadTTL: k.random.IntN(3) == 0}
	got := k.do(k.random, op)
	switch {
	case got.outcome != history.OK:
		return false
	case !got.Found:
		k.requireDue("it was gone")
		k.run.count("keys expired", 1)
		return true
	case op.ReadTTL && (got.TTL <= 0 || got.TTL > 2*k.TTL+time.Second):
		k.run.violate(leases.Oracle, "ttl", "key %q was written with a TTL of %v, but has %v left", key, k.TTL, got.TTL)
	}
	return false
}

// requireDue is called after a response has shown that the key has expired.
func (k *expiringKey) requireDue(how string) {
	if early := time.Until(k.aliveUntil); early > 0 {
		k.run.violate(leases.Oracle, "early", "key %q has a TTL of %v, but %s at least %v before its end", k.Key.Key, k.TTL, how, early)
	}
}
