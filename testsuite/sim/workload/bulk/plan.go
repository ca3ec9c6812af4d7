package bulk

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
)

// Call is one call of a shared client, or one burst of requests of the protocol client.
type Call struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	Op     string        `json:"op"`
	// Keys have the form DIRECTORY/NAME. Reads may name a key several times.
	Keys []string `json:"keys"`
	// Size is the size of the value that a Put or a Batch writes.
	Size int `json:"size,omitempty"`
	// Count is the number of requests of a Session, of Leases or of Watches.
	Count int `json:"count,omitempty"`
	// Order is the order of a Session's sequence numbers: Descending, BeyondWindow, or "" for
	// ascending.
	Order string `json:"order,omitempty"`
	// Then is how a Session continues after a pause of For: Acknowledge, Close, or "" to abandon
	// the session.
	Then string `json:"then,omitempty"`
	// For is that pause, the TTL of Leases, or how long Watches wait.
	For time.Duration `json:"for,omitempty"`
	// User is the user whom Leases belong to.
	User string `json:"user,omitempty"`
}

// The values of Call.Op. Shared clients execute the first four, and the protocol client the others.
const (
	// Put writes the first key.
	Put = "put"
	// MultiGet reads all keys.
	MultiGet = "multi-get"
	// Batch reads the keys after the first and then writes the first, atomically. Its session saves
	// the values that it has read.
	Batch = "batch"
	// Scan reads the directory of the first key.
	Scan = "scan"
	// Session opens a session, and sends requests that read all keys without acknowledging any.
	Session = "session"
	// Leases asks for leases in the partition of the first key.
	Leases = "leases"
	// Watches starts watches of the first key, from positions in the past.
	Watches = "watches"
	// Oversize writes a value that is one byte too large.
	Oversize = "oversize"
)

// The values of Call.Order and Call.Then.
const (
	Descending   = "descending"
	BeyondWindow = "beyond-window"
	// Acknowledge repeats each request, reuses its sequence number, and then acknowledges it.
	Acknowledge = "acknowledge"
	Close       = "close"
)

// Bounds of a call.
const (
	minSize, maxSize = 32, 1 << 20
	maxKeys          = 64
	maxCount         = 256
	maxFor           = 5 * time.Second
)

// Workload is the workload of large values and results.
var Workload = definition{plan.Section[Call]{
	Field: "bulk_calls", Noun: "bulk call", Scheduled: true,
	At:      func(c *Call) *time.Duration { return &c.At },
	Client:  func(c *Call) *int { return &c.Client },
	Unshare: func(c *Call) { c.Keys = slices.Clone(c.Keys) },
}}

type definition struct{ plan.Section[Call] }

func (definition) Name() string { return "bulk" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

func (w definition) Validate(p *plan.Plan) error {
	registers := p.Keys()
	for i, c := range w.Of(p) {
		badKey := func(key string) bool { return !strings.Contains(key, "/") || slices.Contains(registers, key) }
		ops := []string{Put, MultiGet, Batch, Scan, Session, Leases, Watches, Oversize}
		switch {
		case !slices.Contains(ops, c.Op):
			return w.Errorf(i, "op is %q, but must be one of %s", c.Op, strings.Join(ops, ", "))
		case len(c.Keys) == 0 || len(c.Keys) > maxKeys || slices.ContainsFunc(c.Keys, badKey):
			return w.Errorf(i, "it needs 1 to %d keys of the form DIRECTORY/NAME that operations do not use", maxKeys)
		case (c.Op == Put || c.Op == Batch) && (c.Size < minSize || c.Size > maxSize):
			return w.Errorf(i, "size is %d, but the valid range is %d to %d", c.Size, minSize, maxSize)
		case c.Count < 0 || c.Count > maxCount || c.For < 0 || c.For > maxFor:
			return w.Errorf(i, "count must be 0 to %d, and for must be 0 to %v", maxCount, maxFor)
		case !slices.Contains([]string{"", Descending, BeyondWindow}, c.Order):
			return w.Errorf(i, "order is %q, but must be %s, %s or absent", c.Order, Descending, BeyondWindow)
		case !slices.Contains([]string{"", Acknowledge, Close}, c.Then):
			return w.Errorf(i, "then is %q, but must be %s, %s or absent", c.Then, Acknowledge, Close)
		}
	}
	return nil
}

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	for _, c := range w.Of(p) {
		for i := range c.Keys {
			c.Keys[i] = prefix + c.Keys[i]
		}
	}
}

// One plan in oneIn has the workload, and one of those in hugeOneIn has huge values if it is short.
const oneIn, hugeOneIn = 8, 5

// drawing is the state of drawing the workload for one plan.
type drawing struct {
	*rand.Rand
	plan *plan.Plan
	keys []string
	// largest is the size of the largest value.
	largest int
	huge    bool
}

func (w definition) Draw(p *plan.Plan) {
	d := &drawing{Rand: netsim.NewStream(p.Seed, "plan/bulk"), plan: p}
	if d.IntN(oneIn) != 0 {
		return
	}
	for i := range 2 + d.IntN(4) {
		d.keys = append(d.keys, fmt.Sprintf("bulk/%d", i+1))
	}
	calls := 10 + d.IntN(30)
	d.huge = d.IntN(hugeOneIn) == 0 && isShort(p)
	if d.huge {
		d.keys = d.keys[:2]
		d.allowHugeValues()
		calls = 8
	} else {
		d.shrinkLimits()
	}
	var all []Call
	for _, key := range d.keys { // early, so that there is something to read
		all = append(all, Call{At: plan.Between(d.Rand, 0, p.HealAt/2), Client: 1 + d.IntN(p.Clients), Op: Put, Keys: []string{key}, Size: d.size()})
	}
	for range calls {
		c := d.call()
		// Calls that begin together share an apply job, and compete for memory.
		c.At = time.Duration(d.Int64N(int64(p.HealAt) + 1)).Truncate(time.Microsecond)
		if d.IntN(3) == 0 {
			c.At = all[len(all)-1].At
		}
		all = append(all, c)
	}
	w.Add(p, all...)
}

// isShort reports whether a plan commits few entries. Oracles copy the whole state after each
// entry, which is too slow for huge values in a longer plan.
func isShort(p *plan.Plan) bool {
	return len(p.Operations) <= 100 && len(p.Keys()) <= plan.FewKeys && p.Restored == nil && !locks.Workload.In(p)
}

func (d *drawing) allowHugeValues() {
	p := d.plan
	d.largest = 400 << 10
	p.Limits = p.Limits.Without(limit.ValueBytes, limit.ResultBytes, limit.TxnReadBytes)
	// Each flush of the simulation's engine writes all of its data.
	p.Settings.FlushEvery = max(p.Settings.FlushEvery, 1000)
	if p.Settings.CompactBytes > 0 {
		p.Settings.CompactBytes = max(p.Settings.CompactBytes, 512<<10)
	}
}

// shrinkLimits makes small the limits that only this workload reaches.
func (d *drawing) shrinkLimits() {
	p := d.plan
	p.Limits = p.Limits.WithDrawn(d.Rand, limit.ValueBytes)
	d.largest = min(p.Limits[limit.ValueBytes], 4<<10)
	related := [][]limit.Name{
		{limit.SessionResultValues},
		{limit.SessionResultValues, limit.SavedBytes},
		{limit.GroupResultValues},
		{limit.ResultBytes},
		{limit.Leases},
		{limit.Watches, limit.DiskWatches},
		{limit.LargeWriteBytes, limit.LargeAdmittedBytes, limit.LargeWaitingBytes},
	}
	if p.Sharded() {
		related = append(related, []limit.Name{limit.TxnHeavyBytes, limit.TxnHeldBytes, limit.TxnAdmitted},
			[]limit.Name{limit.TxnScanEvery, limit.TxnQueryAfter})
	}
	for _, names := range related {
		if d.IntN(2) == 0 {
			p.Limits = p.Limits.WithDrawn(d.Rand, names...)
		}
	}
}

func (d *drawing) size() int {
	return plan.Pick(d.Rand, d.largest, d.largest, d.largest/2+d.IntN(d.largest/2), minSize+d.IntN(d.largest/2))
}

func (d *drawing) someKeys(n int) (keys []string) {
	for range n {
		keys = append(keys, plan.Pick(d.Rand, d.keys...))
	}
	return keys
}

func (d *drawing) call() Call {
	c := Call{Client: 1 + d.IntN(d.plan.Clients), Keys: d.someKeys(1)}
	c.Op = plan.Pick(d.Rand, Put, Put, MultiGet, Batch, Batch, Scan, Session, Session, Session, Session, plan.Pick(d.Rand, Leases, Leases, Watches, Oversize))
	switch c.Op {
	case Put:
		c.Size = d.size()
	case MultiGet:
		c.Keys = d.someKeys(plan.Pick(d.Rand, 2, 5, 20))
	case Batch:
		c.Size, c.Keys = d.size(), d.someKeys(2+d.IntN(7))
	case Session:
		d.session(&c)
	case Leases:
		c.Count, c.User, c.For = 1+d.IntN(14), plan.Pick(d.Rand, "ann", "bob"), plan.Pick[time.Duration](d.Rand, 1, 3)*time.Second
	case Watches:
		c.Count, c.For = plan.Pick(d.Rand, 4, 70), 300*time.Millisecond
		if d.huge {
			c.Count = 4
		}
	}
	return c
}

func (d *drawing) session(c *Call) {
	c.Keys = d.someKeys(2 + d.IntN(3))
	if d.IntN(2) == 0 { // all in one partition
		c.Keys = slices.Repeat(c.Keys[:1], len(c.Keys))
	}
	c.Count, c.Order = plan.Pick(d.Rand, 2, 3, 6), plan.Pick(d.Rand, "", "", Descending, Descending, BeyondWindow)
	c.Then = plan.Pick(d.Rand, "", Acknowledge, Acknowledge, Close, Close)
	switch c.Then {
	case Acknowledge:
		c.For = plan.Between(d.Rand, 0, 2*time.Second)
	case Close: // as early as possible, while a transaction is unfinished in its participants
		c.Keys, c.Count, c.Order = d.someKeys(3), 1, ""
	}
	if d.huge { // a result of several MiB is saved in pieces
		c.Keys, c.Count = slices.Repeat(c.Keys, plan.Pick(d.Rand, 1, 3)), min(c.Count, 2)
	}
}

// Simplifications implements plan.Simplifier.
func (w definition) Simplifications() []plan.Edit {
	return []plan.Edit{
		w.EditEach("fewer bulk requests", func(c *Call) { c.Count = (c.Count + 1) / 2 }),
		w.EditEach("fewer bulk keys", func(c *Call) { c.Keys = c.Keys[:(len(c.Keys)+1)/2] }),
		w.EditEach("small bulk values", func(c *Call) { c.Size = min(c.Size, minSize) }),
	}
}

// valueLimit returns the size of the largest value that the nodes of a plan accept.
func valueLimit(set limits.Set) int {
	if size, ok := set[limit.ValueBytes]; ok {
		return size
	}
	return maxSize
}
