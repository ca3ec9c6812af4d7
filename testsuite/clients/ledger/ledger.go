package ledger

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

// never is the return of a write that may still take effect.
const never = math.MaxInt64

// Moment is a call or a return.
type Moment struct {
	// Event orders the moments of a ledger.
	Event int64
	// Time is used only to show that a TTL cannot have passed.
	Time time.Time
}

// Value identifies a value without keeping all of it.
type Value struct {
	sum   uint64
	start string
}

// ValueOf returns the Value of some bytes.
func ValueOf(b []byte) Value {
	const shown = 40
	return Value{xxhash.Sum64(b), string(b[:min(len(b), shown)])}
}

// integer returns the value as a decimal integer, if it is one.
func (v Value) integer() (int64, bool) {
	n, err := strconv.ParseInt(v.start, 10, 64)
	return n, err == nil
}

func (v Value) String() string { return fmt.Sprintf("%q", v.start) }

// Effect is what a write does to its key.
type Effect uint8

const (
	// Put stores Write.Value.
	Put Effect = iota
	// Delete removes the key.
	Delete
	// Increment adds Write.Delta to an integer.
	Increment
	// Touch keeps the value, but gives it a new version and TTL.
	Touch
)

// Write is a write of one key.
type Write struct {
	Key    string
	Effect Effect
	Value  Value
	Delta  int64
	// Lifetime is how long the key lives at least if Expires is set. KeepsTTL is set if the key
	// keeps an earlier TTL or lease.
	Expires, KeepsTTL bool
	Lifetime          time.Duration
	// By names the client and its front end, for messages.
	By string

	call    Moment
	ret     int64
	fate    Fate
	version uint64
}

// Fate is what a client learned about its write.
type Fate uint8

const (
	// Unknown means that the write may take effect at any time after its call, or never.
	Unknown Fate = iota
	// NotApplied means that the write failed, or that its condition did not hold.
	NotApplied
	// Applied means that the write changed the key.
	Applied
	// Executed means that the write was executed, but need not have produced a version. It may have
	// deleted a missing key, or have been one of several writes of the key in one batch.
	Executed
)

func (w *Write) String() string {
	what := [...]string{Put: "put of " + w.Value.String(), Delete: "delete", Increment: "increment", Touch: "change of the TTL"}[w.Effect]
	if w.version != 0 {
		what += fmt.Sprintf(" (version %d)", w.version)
	}
	return fmt.Sprintf("the %s by %s", what, w.By)
}

// State is the state of a key that a client saw.
type State struct {
	Key   string
	Found bool
	Value Value
	// Version is 0 if the front end does not report it.
	Version uint64
}

func (s *State) String() string {
	switch {
	case !s.Found:
		return fmt.Sprintf("key %q missing", s.Key)
	case s.Version == 0:
		return fmt.Sprintf("key %q with the value %s", s.Key, s.Value)
	}
	return fmt.Sprintf("key %q with the value %s (version %d)", s.Key, s.Value, s.Version)
}

// Read is what one operation saw.
type Read struct {
	// By names the client and the operation, for messages.
	By           string
	Call, Return Moment
	States       []State
	// Stale is set if the states may be out of date, and Atomic if they are of one point in time.
	Stale, Atomic bool
	// Complete is set if all other keys with Prefix were missing.
	Complete bool
	Prefix   string
}

// Ledger records writes and reads. It is safe for concurrent use, and the zero value is empty.
type Ledger struct {
	// Foreign reports whether a key may also be written without the ledger's knowledge. Such keys
	// are not checked, and neither are keys without any recorded write. Foreign may be nil.
	Foreign func(key string) bool

	mu     sync.Mutex
	events int64
	writes map[string][]*Write
	// keys are the keys of writes, in the order of their first use.
	keys  []string
	reads []Read
}

// Now returns a moment that is later than all earlier ones.
func (l *Ledger) Now() Moment {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now()
}

func (l *Ledger) now() Moment {
	l.events++
	return Moment{l.events, time.Now()}
}

// Begin records the call of a write. Its fate is unknown until End is called.
func (l *Ledger) Begin(w Write) *Write {
	l.mu.Lock()
	defer l.mu.Unlock()
	w.call, w.ret = l.now(), never
	if l.Foreign != nil && l.Foreign(w.Key) {
		return &w
	}
	if l.writes == nil {
		l.writes = map[string][]*Write{}
	}
	if l.writes[w.Key] == nil {
		l.keys = append(l.keys, w.Key)
	}
	l.writes[w.Key] = append(l.writes[w.Key], &w)
	return &w
}

// End records the return of a write. version is 0 if it is not known. sum is the result of an
// increment, or empty.
func (l *Ledger) End(w *Write, fate Fate, version uint64, sum []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w.fate = fate
	if fate != Unknown {
		w.ret = l.now().Event
	}
	if fate != Applied {
		return
	}
	w.version = version
	if w.Effect == Increment && len(sum) > 0 {
		w.Effect, w.Value = Put, ValueOf(sum)
	}
}

// Knows reports whether a write of a key was recorded, or the key is Foreign.
func (l *Ledger) Knows(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writes[key] != nil || l.Foreign != nil && l.Foreign(key)
}

// Source returns a copy of the write that is known to have produced a version of a key, and the
// time of its call. It returns nil if there is none.
func (l *Ledger) Source(key string, version uint64) (*Write, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.writes[key] {
		if w.version == version {
			return new(*w), w.call.Time
		}
	}
	return nil, time.Time{}
}

// Newest returns the highest version that a write is known to have produced.
func (l *Ledger) Newest() (version uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, writes := range l.writes {
		for _, w := range writes {
			version = max(version, w.version)
		}
	}
	return version
}

// Add records a read.
func (l *Ledger) Add(r Read) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads = append(l.reads, r)
}

// statesOf returns the states of a read, including the keys that a complete read did not find.
func (l *Ledger) statesOf(r *Read) []State {
	if !r.Complete {
		return r.States
	}
	found := make(map[string]bool, len(r.States))
	for i := range r.States {
		found[r.States[i].Key] = true
	}
	states := append([]State{}, r.States...)
	for _, key := range l.keys {
		if !found[key] && strings.HasPrefix(key, r.Prefix) {
			states = append(states, State{Key: key})
		}
	}
	return states
}
