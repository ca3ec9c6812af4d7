package locks

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
)

// leasedKeys are keys in arbitrary partitions that a lock client keeps alive with a second lease.
// The client reads them periodically, and they must exist for as long as it relies on the lease.
type leasedKeys struct {
	*lockClient
	lease *core.Lease
	// stored are the keys whose writes were acknowledged. reads counts the reads.
	stored [][]byte
	reads  int
}

// leasedCall is the tag of an operation on leased keys.
type leasedCall struct {
	of *leasedKeys
	// tag is the tag that core.Lease gave the operation, or nil for a read. key is the key that the
	// operation writes or reads, if any.
	tag any
	key []byte
}

// leaseKeys creates a lease and writes the keys.
func (l *lockClient) leaseKeys() {
	if l.Keys == 0 || l.done || l.layout == nil {
		return
	}
	id := l.random.Uint64() | 1<<63
	k := &leasedKeys{lockClient: l, lease: core.NewLease(l.leaseSpec(id))}
	l.leased = k
	now := l.Host.Now()
	for i := range l.Keys {
		key := fmt.Appendf(nil, "%s%x/%d", leasedPrefix, id, i)
		op := k.lease.Store(now, core.Item{Kind: core.Put, Key: key})
		op.Deadline = now.Add(l.TTL)
		k.submit(op, key)
	}
	k.readLater()
}

func (k *leasedKeys) submit(op core.Op, key []byte) {
	op.Tag = &leasedCall{k, op.Tag, key}
	k.submitted = true
	k.Core.Submit(k.Host.Now(), op)
}

// turn renews the lease. If the lease has expired, the client creates a new one.
func (k *leasedKeys) turn() {
	for _, op := range k.lease.Ops(k.Host.Now()) {
		k.submit(op, nil)
	}
	if k.lease.Ended(k.Host.Now()) {
		k.lockClient.leased = nil
		k.later(failurePause, func() {
			if k.lockClient.leased == nil {
				k.leaseKeys()
			}
		})
	}
}

// later calls fn as an input of the client after a delay.
func (l *lockClient) later(d time.Duration, fn func()) {
	l.run.World.After(d, func() { l.proc.Inject(func(env.Program) { fn() }) })
}

// readLater periodically reads one of the keys until the lease expires.
func (k *leasedKeys) readLater() {
	const readsPerTTL = 5
	k.later(k.TTL/readsPerTTL, func() {
		if k.lockClient.leased != k {
			return
		}
		k.reads++
		if len(k.stored) > 0 {
			key := k.stored[k.reads%len(k.stored)]
			k.submit(core.Op{Kind: core.Get, Key: key, Deadline: k.Host.Now().Add(k.TTL)}, key)
		}
		k.readLater()
	})
}

// complete handles the result of an operation, which is nil unless the operation succeeded.
func (c *leasedCall) complete(r *core.Result, err *core.Error) {
	k, now := c.of, c.of.Host.Now()
	if c.tag != nil {
		k.lease.Done(now, c.tag, r, err)
	}
	switch {
	case r == nil || k.lease.Ended(now):
	case c.tag == nil:
		k.run.Oracle.Count("keys of held leases read", 1)
		if !r.Found {
			k.report(violation{"key-gone", fmt.Sprintf("key %q is gone, though its lease is held", c.key)})
		}
	case c.key != nil:
		k.stored = append(k.stored, c.key)
	}
}
