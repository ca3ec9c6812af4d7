package redis

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// wholeCluster stands for a partition that every command uses.
const wholeCluster = -1

// judgedKeys is the number of keys from which the partitions of a command are derived.
const judgedKeys = 128

// outages decides when the commands of a connection time out (REDIS-13). The timeout of a command
// normally begins with its turn, because waiting for earlier commands is not a failure. A long
// pipeline would then take hours to fail, a few commands at a time. So after a command has timed
// out, the waiting commands on its partitions share one more timeout, which is enough to survive an
// election. Any success on a partition ends its outage. Any goroutine may call the methods.
type outages struct {
	timeout time.Duration
	// partitionOf returns the partition of a key, if the layout of the cluster is known.
	partitionOf func(key []byte) (int, bool)

	// active is set while since is not empty.
	active atomic.Bool
	mu     sync.Mutex
	// since has the time of the first timeout in each partition that has had no success since.
	since map[int]time.Time
}

// partitions returns the partitions of a command, judging a large command by its first keys.
func (o *outages) partitions(keys [][]byte) []int {
	all := []int{wholeCluster}
	for _, key := range keys[:min(len(keys), judgedKeys)] {
		if p, known := o.partitionOf(key); known {
			all = append(all, p)
		}
	}
	return all
}

// covers reports whether an outage that began at since affects a command. Commands that arrive much
// later find out for themselves whether it is over.
func (o *outages) covers(since, received time.Time) bool {
	return !since.IsZero() && received.Sub(since) <= o.timeout
}

// deadline returns when a command times out whose turn has come now.
func (o *outages) deadline(keys [][]byte, received, now time.Time) time.Time {
	began := now
	if o.active.Load() {
		o.mu.Lock()
		defer o.mu.Unlock()
		for _, p := range o.partitions(keys) {
			since := o.since[p]
			if !o.covers(since, received) {
				continue
			}
			if received.After(since) {
				since = received
			}
			if since.Before(began) {
				began = since
			}
		}
	}
	return began.Add(o.timeout)
}

// timedOut records that a command has timed out now.
func (o *outages) timedOut(keys [][]byte, received, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since == nil {
		o.since = map[int]time.Time{}
	}
	for _, p := range o.partitions(keys) {
		if !o.covers(o.since[p], received) {
			o.since[p] = now
		}
	}
	o.active.Store(true)
}

// succeeded records that the cluster has executed a command.
func (o *outages) succeeded(keys [][]byte, received time.Time) {
	if !o.active.Load() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.partitions(keys) {
		delete(o.since, p)
	}
	maps.DeleteFunc(o.since, func(_ int, since time.Time) bool { return !o.covers(since, received) })
	o.active.Store(len(o.since) > 0)
}
