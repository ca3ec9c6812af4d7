package model

import (
	"fmt"
	"sort"
	"time"
)

// timeline holds the successive values of a variable by log index. The first has index 0.
type timeline[T any] []version[T]

type version[T any] struct {
	index uint64
	value T
}

func (t *timeline[T]) set(index uint64, value T) { *t = append(*t, version[T]{index, value}) }

func (t timeline[T]) now() T { return t[len(t)-1].value }

// position returns the position of the value that the variable had after the entry at index.
func (t timeline[T]) position(index uint64) int {
	return sort.Search(len(t), func(i int) bool { return t[i].index > index }) - 1
}

func (t timeline[T]) at(index uint64) T { return t[t.position(index)].value }

// state is the state of a key. A deleted key keeps the version of its deletion, which watches see.
type state struct {
	found   bool
	value   string
	version uint64
	// lease is set if the key expires with a lease, and term if it has a TTL of its own.
	lease *lease
	term  term
	// also has further leases and TTLs that end the key. See expireWithAny.
	also []state
	// writer is the command that wrote the state. It is nil for a state that no client wrote.
	writer *execution
}

func (s state) expires() bool { return s.lease != nil || s.term.ttl != 0 }

// termAt returns the term of the key or its lease after the entry at index.
func (s state) termAt(index uint64) term {
	if s.lease != nil {
		return s.lease.terms.at(index)
	}
	return s.term
}

func (s state) String() string {
	if !s.found {
		return "absent"
	}
	return fmt.Sprintf("%.40q of version %d", s.value, s.version)
}

// key is a key with all the states that it has had.
type key struct {
	name      string
	partition *partition
	states    timeline[state]
}

func newKey(name string, p *partition) *key {
	return &key{name: name, partition: p, states: timeline[state]{{}}}
}

const (
	// maxAdvance is the largest step of the lease time.
	maxAdvance = time.Second
	// maxTTLAge bounds how much a read may subtract from a TTL for the time since the last step.
	maxTTLAge = 500 * time.Millisecond
)

// marginAt returns how much longer than its TTL a term lasts that begins at a feature level. A step
// of the lease time may include that much time from before the term began.
func marginAt(level uint64) time.Duration {
	if level >= 7 {
		return 20 * time.Millisecond
	}
	return maxAdvance
}

// term is the time for which a key or a lease lasts.
type term struct {
	ttl, margin time.Duration
	// start is the lease time at which the term began, and by is the command that began it.
	start time.Duration
	by    *execution
	// revoked is set if the lease was ended before its time.
	revoked bool
}

func (t term) over(leaseTime time.Duration) bool {
	return t.revoked || leaseTime >= t.start+t.ttl+t.margin
}

// left returns the remaining TTL, which is 0 only for a key that does not expire. The store
// subtracts the current margin, so a term from before an upgrade shows its longer margin.
func (t term) left(leaseTime, margin time.Duration) time.Duration {
	switch {
	case t.ttl == 0:
		return 0
	case t.revoked:
		return time.Millisecond
	}
	return max(t.start+t.ttl+t.margin-margin-leaseTime, time.Millisecond)
}

// lease is a key lease. Its ID can be granted again, as a new lease, only after it has ended and
// its keys are deleted.
type lease struct {
	id    uint64
	terms timeline[term]
	// keys are the keys that were written with the lease, and that no sweep has visited since its
	// end.
	keys map[*key]bool
}

func newLease(id uint64) *lease {
	return &lease{id: id, terms: timeline[term]{{}}, keys: map[*key]bool{}}
}
