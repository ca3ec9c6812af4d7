package mixed

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Call is one call of a client.
type Call struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	// Op is Single, Batch, MultiGet, MultiPut, Txn, Request, Scan, List, Snapshot or Watch.
	Op    string `json:"op"`
	Steps []Step `json:"steps,omitempty"`
	// Read is Follower or Stale. If it is empty, the leader serves reads.
	Read string `json:"read,omitempty"`
	// NoSession sends a write without a session.
	NoSession bool `json:"no_session,omitempty"`
	// Abort makes the function of a Txn return an error after its last step.
	Abort bool `json:"abort,omitempty"`
	// Lock names a distributed lock that the client tries to acquire before a Batch. If it gets the
	// lock, the lock's guard becomes the last item of the batch. UnlockEarly releases the lock
	// while the batch is in flight, and not afterwards.
	Lock        string `json:"lock,omitempty"`
	UnlockEarly bool   `json:"unlock_early,omitempty"`
	// Prefix selects the keys of a Scan, a List, or a Watch without steps. A Txn with a prefix
	// lists it before its steps.
	Prefix string `json:"prefix,omitempty"`
	// Page is the number of keys in a page of a Scan or a Snapshot, and the limit of a list.
	Page int `json:"page,omitempty"`
	// Pause is the delay after each page of a Scan, and after each response of a Watch.
	Pause time.Duration `json:"pause,omitempty"`
	// State makes a Watch start with the current state. ResumeEvery is the number of responses
	// after which it restarts from its token, or 0 for never.
	State       bool `json:"state,omitempty"`
	ResumeEvery int  `json:"resume_every,omitempty"`
}

// The values of Call.Op.
const (
	// Single executes its only step.
	Single = "single"
	// Batch executes its steps atomically, in any partitions.
	Batch = "batch"
	// MultiGet and MultiPut execute their steps independently.
	MultiGet = "multi-get"
	MultiPut = "multi-put"
	// Txn is an interactive transaction. Its reads come first. The last write of the first key
	// that it writes is a put whose value is unique in the plan.
	Txn = "txn"
	// Request is a write of the gRPC API, without a session, whose steps all have the same key. It
	// allows a condition on any step, which the Go client does not.
	Request = "request"
	// Scan reads all pages of a prefix.
	Scan = "scan"
	// List lists a prefix.
	List = "list"
	// Snapshot takes a cluster snapshot, and reads it with its TTLs.
	Snapshot = "snapshot"
	// Watch watches the keys of its steps, or a prefix, until the end of the run.
	Watch = "watch"
)

// The values of Call.Read.
const (
	Follower = "follower"
	Stale    = "stale"
)

// Step is an operation on one key.
type Step struct {
	// Op is Get, GetTTL, Put, Delete, Increment, Expire, GrantLease, RenewLease or RevokeLease.
	Op  string `json:"op"`
	Key string `json:"key"`
	// If is the step's condition: IfAbsent, IfVersion or IfValue. The last two expect what the
	// clients last saw of the key. Outside a Request, only a Put or a Get can have a condition.
	If    string `json:"if,omitempty"`
	Value string `json:"value,omitempty"`
	Delta int64  `json:"delta,omitempty"`
	// TTL is the TTL of a Put, an Expire or a GrantLease.
	TTL time.Duration `json:"ttl,omitempty"`
	// KeepTTL makes a Put or an Increment preserve the key's TTL or lease.
	KeepTTL bool `json:"keep_ttl,omitempty"`
	// Lease is the number of the lease that a Put or a lease operation uses, from 1.
	Lease int `json:"lease,omitempty"`
	// ExpireIf is the condition of an Expire: "no-ttl", "ttl", "longer" or "shorter".
	ExpireIf string `json:"expire_if,omitempty"`
}

// The values of Step.Op.
const (
	Get         = "get"
	GetTTL      = "get-ttl"
	Put         = "put"
	Delete      = "delete"
	Increment   = "increment"
	Expire      = "expire"
	GrantLease  = "grant-lease"
	RenewLease  = "renew-lease"
	RevokeLease = "revoke-lease"
)

// The values of Step.If.
const (
	IfAbsent  = "absent"
	IfVersion = "version"
	IfValue   = "value"
)

// Reads reports whether the step changes nothing.
func (s *Step) Reads() bool { return s.Op == Get || s.Op == GetTTL }

const (
	maxTTL     = time.Hour
	maxSteps   = 64
	maxWatches = 16
)

// Workload is the workload of all operations on the same keys.
var Workload = definition{plan.Section[Call]{
	Field: "mixed_calls", Noun: "mixed call", Scheduled: true,
	At:      func(c *Call) *time.Duration { return &c.At },
	Client:  func(c *Call) *int { return &c.Client },
	Unshare: func(c *Call) { c.Steps = slices.Clone(c.Steps) },
}}

type definition struct{ plan.Section[Call] }

func (definition) Name() string { return "mixed" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

// Keys returns the keys of all steps, in the order of their first use.
func Keys(calls []Call) (keys []string) {
	for i := range calls {
		for _, s := range calls[i].Steps {
			if !slices.Contains(keys, s.Key) {
				keys = append(keys, s.Key)
			}
		}
	}
	return keys
}

func (w definition) Validate(p *plan.Plan) error {
	calls, registers, watches := w.Of(p), p.Keys(), 0
	puts := map[string]int{}
	for i := range calls {
		for _, s := range calls[i].Steps {
			if s.Op == Put {
				puts[s.Value]++
			}
			if s.Key == "" || slices.Contains(registers, s.Key) {
				return w.Errorf(i, "key %q is empty, or is also used by operations", s.Key)
			}
		}
	}
	for i := range calls {
		c := &calls[i]
		if err := c.validate(); err != nil {
			return w.Errorf(i, "%w", err)
		}
		if mark := c.mark(); c.Op == Txn && mark != nil && (mark.Op != Put || puts[mark.Value] > 1) {
			return w.Errorf(i, "the first key that a transaction writes must end with a put of a unique value")
		}
		if c.Op == Watch {
			watches++
			if watches > maxWatches {
				return w.Errorf(i, "at most %d watches are allowed", maxWatches)
			}
		}
	}
	return nil
}

// firstWrite returns the first step that writes, or nil.
func (c *Call) firstWrite() *Step {
	for i := range c.Steps {
		if !c.Steps[i].Reads() {
			return &c.Steps[i]
		}
	}
	return nil
}

// mark returns the last write of the first key that the call writes, or nil if it writes none. The
// model recognizes a transaction in the log by that step.
func (c *Call) mark() *Step {
	mark := c.firstWrite()
	for i := range c.Steps {
		if mark != nil && c.Steps[i].Key == mark.Key && !c.Steps[i].Reads() {
			mark = &c.Steps[i]
		}
	}
	return mark
}

func (c *Call) validate() error {
	least, most := 1, maxSteps
	switch c.Op {
	case Single:
		most = 1
	case Scan, List, Snapshot:
		least, most = 0, 0
	case Watch:
		least = 0
	case Batch, MultiGet, MultiPut, Txn, Request:
	default:
		return fmt.Errorf("unknown op %q", c.Op)
	}
	switch {
	case len(c.Steps) < least || len(c.Steps) > most:
		return fmt.Errorf("%s must have %d to %d steps, got %d", c.Op, least, most, len(c.Steps))
	case c.Read != "" && c.Read != Follower && c.Read != Stale:
		return fmt.Errorf("read must be %q or %q, got %q", Follower, Stale, c.Read)
	case c.Read == Stale && c.Op == Txn:
		return errors.New("a transaction cannot use stale reads")
	case c.Page < 0 || c.Page > plan.MaxScanPage || c.ResumeEvery < 0 || c.Pause < 0:
		return fmt.Errorf("page must be between 0 and %d, and resume_every and pause must not be negative", plan.MaxScanPage)
	case c.Op == List && (c.Prefix == "" || c.Read != ""):
		return errors.New("a list needs a prefix, and is always served by leaders")
	case c.Lock != "" && c.Op != Batch:
		return errors.New("only a batch can be guarded by a lock")
	}
	for i := range c.Steps {
		if err := c.validateStep(i); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}

func (c *Call) validateStep(i int) error {
	s := &c.Steps[i]
	_, knownOp := stepKinds[s.Op]
	_, knownIf := conditions[s.If]
	_, knownExpireIf := expireConditions[s.ExpireIf]
	readsAfterWrite := s.Reads() && slices.ContainsFunc(c.Steps[:i], func(x Step) bool { return !x.Reads() })
	switch {
	case !knownOp || !knownIf || !knownExpireIf:
		return fmt.Errorf("unknown op %q, if %q or expire_if %q", s.Op, s.If, s.ExpireIf)
	case s.TTL < 0 || s.TTL > maxTTL || s.TTL%time.Millisecond != 0 || s.Lease < 0:
		return fmt.Errorf("ttl must be whole milliseconds up to %v, and lease must not be negative", maxTTL)
	case s.KeepTTL && (s.Op != Put && s.Op != Increment || s.TTL != 0 || s.Lease != 0):
		return errors.New("only a put or an increment without a TTL or lease can have keep_ttl")
	case c.Op == Request && s.Key != c.Steps[0].Key:
		return errors.New("the steps of a request must have the same key")
	case c.Op != Request && s.If != "" && s.Op != Put && s.Op != Get:
		return fmt.Errorf("only a request can have a condition on %s", s.Op)
	case c.Op == Txn && (readsAfterWrite || !s.inTxn()):
		return errors.New("a transaction reads first, and then puts, deletes or increments keys, without leases")
	}
	return nil
}

// inTxn reports whether core.Tx has a method for the step.
func (s *Step) inTxn() bool {
	return s.Reads() || s.If == "" && s.Lease == 0 && (s.Op == Put || s.Op == Delete || s.Op == Increment && !s.KeepTTL)
}

// prefixedLeases is above the number of any lease that is drawn.
const prefixedLeases = 100

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	calls := w.Of(p)
	for i := range calls {
		c := &calls[i]
		if c.Prefix != "" {
			c.Prefix = prefix + c.Prefix
		}
		for j := range c.Steps {
			s := &c.Steps[j]
			s.Key = prefix + s.Key
			// Restored keys keep their leases, so revoking one of those would delete other keys.
			if s.Lease != 0 {
				s.Lease += prefixedLeases
			}
		}
	}
}

// Simplifications implements plan.Simplifier. The shrinker discards edits that make a plan invalid.
func (w definition) Simplifications() []plan.Edit {
	return []plan.Edit{
		w.EditEach("plain mixed calls", func(c *Call) {
			c.Read, c.NoSession, c.Abort, c.Lock, c.UnlockEarly, c.ResumeEvery, c.Pause = "", false, false, "", false, 0, 0
		}),
		w.EditEach("drop the last step of mixed calls", func(c *Call) {
			if n := len(c.Steps); n > 1 {
				c.Steps = c.Steps[:n-1]
			}
		}),
		w.EditEach("drop the first step of mixed calls", func(c *Call) {
			if len(c.Steps) > 1 {
				c.Steps = c.Steps[1:]
			}
		}),
	}
}
