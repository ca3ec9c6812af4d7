package ranges

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Call is one call of a client: a list, a range delete, a batch of writes, or an interactive
// transaction.
type Call struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	// Txn executes the steps in an interactive transaction. Otherwise they are one list, one range
	// delete, or the writes of one batch.
	Txn   bool   `json:"txn,omitempty"`
	Steps []Step `json:"steps"`
	// Value is the prefix of all values that the call writes. It is unique in the plan.
	Value string `json:"value,omitempty"`
	// Think is how long a simulated transaction pauses after each read from the cluster.
	Think time.Duration `json:"think,omitempty"`
}

// Step is one operation of a call.
type Step struct {
	// Op is List, Get, Put, Delete or DeleteRange.
	Op string `json:"op"`
	// Key is the key of any step but a list or a range delete.
	Key string `json:"key,omitempty"`
	// The other fields are those of core.ListSpec. A list has a prefix, or both bounds, so that it
	// sees no keys of other workloads.
	Prefix    string `json:"prefix,omitempty"`
	From      string `json:"from,omitempty"`
	To        string `json:"to,omitempty"`
	Limit     int    `json:"limit,omitempty"`
	MaxBytes  int    `json:"max_bytes,omitempty"`
	Reverse   bool   `json:"reverse,omitempty"`
	KeysOnly  bool   `json:"keys_only,omitempty"`
	CountOnly bool   `json:"count_only,omitempty"`
}

// The values of Step.Op.
const (
	List        = "list"
	Get         = "get"
	Put         = "put"
	Delete      = "delete"
	DeleteRange = "delete-range"
)

// Writes reports whether the step is a put or a delete.
func (s *Step) Writes() bool { return s.Op == Put || s.Op == Delete }

// onRange reports whether the step has a range instead of a key.
func (s *Step) onRange() bool { return s.Op == List || s.Op == DeleteRange }

// Spec returns the arguments of a list or a range delete.
func (s *Step) Spec() core.ListSpec {
	return core.ListSpec{
		Prefix: []byte(s.Prefix), From: []byte(s.From), To: []byte(s.To), Limit: s.Limit, MaxBytes: s.MaxBytes,
		Reverse: s.Reverse, KeysOnly: s.KeysOnly, CountOnly: s.CountOnly,
	}
}

// IsList reports whether the call is a list outside a transaction.
func (c *Call) IsList() bool { return !c.Txn && c.Steps[0].Op == List }

// IsRangeDelete reports whether the call deletes a range.
func (c *Call) IsRangeDelete() bool { return c.Steps[0].Op == DeleteRange }

// Workload is the workload of lists and range transactions.
var Workload = definition{plan.Section[Call]{
	Field: "range_calls", Noun: "range call", Scheduled: true,
	At:      func(c *Call) *time.Duration { return &c.At },
	Client:  func(c *Call) *int { return &c.Client },
	Unshare: func(c *Call) { c.Steps = slices.Clone(c.Steps) },
}}

type definition struct{ plan.Section[Call] }

func (definition) Name() string { return "ranges" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

// Keys returns the keys of all steps, in ascending order.
func Keys(calls []Call) (keys []string) {
	for i := range calls {
		for _, s := range calls[i].Steps {
			if !s.onRange() {
				keys = append(keys, s.Key)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// FinalList returns a call that lists all keys of the calls, or nil if they have none.
func FinalList(calls []Call) *Call {
	keys := Keys(calls)
	if len(keys) == 0 {
		return nil
	}
	return &Call{Client: 1, Steps: []Step{{Op: List, From: keys[0], To: keys[len(keys)-1] + "\x00"}}}
}

const (
	maxSteps = 32
	maxThink = time.Minute
)

func (w definition) Validate(p *plan.Plan) error {
	calls, registers, values := w.Of(p), p.Keys(), map[string]bool{}
	for i := range calls {
		c := &calls[i]
		if err := c.validate(registers); err != nil {
			return w.Errorf(i, "%w", err)
		}
		if slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Op == Put }) {
			if c.Value == "" || values[c.Value] {
				return w.Errorf(i, "value %q is empty, or is used twice", c.Value)
			}
			values[c.Value] = true
		}
	}
	return nil
}

func (c *Call) validate(registers []string) error {
	if len(c.Steps) == 0 || len(c.Steps) > maxSteps || c.Think < 0 || c.Think > maxThink {
		return fmt.Errorf("it must have 1 to %d steps, and think for 0 to %v", maxSteps, maxThink)
	}
	for i, s := range c.Steps {
		switch {
		case !s.onRange() && s.Op != Get && !s.Writes():
			return fmt.Errorf("unknown op %q", s.Op)
		case s.Op == DeleteRange && (c.Txn || len(c.Steps) > 1):
			return errors.New("a range delete must be the only step of its call, and not in a transaction")
		case !c.Txn && !s.Writes() && (s.Op == Get || len(c.Steps) > 1):
			return errors.New("only a transaction can get a key, or combine a list with other steps")
		case !c.Txn && s.Writes() && slices.ContainsFunc(c.Steps[:i], func(x Step) bool { return x.Key == s.Key }):
			return fmt.Errorf("a batch writes key %q twice", s.Key)
		case !s.onRange() && (s.Key == "" || slices.Contains(registers, s.Key)):
			return fmt.Errorf("key %q is empty, or is also used by operations", s.Key)
		case s.onRange() && s.Prefix == "" && (s.From == "" || s.To == ""):
			return errors.New("a range needs a prefix, or both from and to")
		case s.To != "" && s.From > s.To || s.Limit < 0 || s.MaxBytes < 0:
			return errors.New("from must not be after to, and limits must not be negative")
		}
	}
	return nil
}

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	for _, c := range w.Of(p) {
		for i := range c.Steps {
			s := &c.Steps[i]
			for _, field := range []*string{&s.Key, &s.Prefix, &s.From, &s.To} {
				if *field != "" {
					*field = prefix + *field
				}
			}
		}
	}
}

// RecoveryTime implements plan.RecoveryExtender. A transaction takes several log entries in each
// partition, and retries may have put several copies of each into the log.
func (w definition) RecoveryTime(p *plan.Plan) (d time.Duration) {
	const copies, entries = 4, 4
	var think time.Duration
	for _, c := range w.Of(p) {
		think = max(think, time.Duration(len(c.Steps))*c.Think)
		if !c.IsList() {
			d += copies * entries * p.Disk.ApplyJitter
		}
	}
	return d + maxAttempts*think
}

// Simplifications implements plan.Simplifier.
func (w definition) Simplifications() []plan.Edit {
	return []plan.Edit{
		w.EditEach("plain lists", func(c *Call) {
			for i, s := range c.Steps {
				c.Steps[i] = Step{Op: s.Op, Key: s.Key, Prefix: s.Prefix, From: s.From, To: s.To}
			}
		}),
		w.EditEach("drop the last step of range calls", func(c *Call) { c.Steps = c.Steps[:max(1, len(c.Steps)-1)] }),
		w.EditEach("drop the first step of range calls", func(c *Call) { c.Steps = c.Steps[min(1, len(c.Steps)-1):] }),
	}
}
