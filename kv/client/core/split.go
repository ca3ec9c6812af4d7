package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// maxReadBytes bounds the values that one request of a MultiGet may read: a node refuses to return
// more (kv/machine, maxResult).
const maxReadBytes = 32 << 20

// split is the state of a MultiGet or MultiPut, or of a batch of Gets in several partitions.
type split struct {
	shares []share
	// begun counts the shares that were started, open are those in progress.
	begun int
	open  []*op
	items []ItemResult
	// first is the error of the first part that ended Unknown, or else Failed.
	first *Error
	// result has what the parts have in common, sent counts their attempts.
	result Result
	sent   int
	// valueBytes is the size of the values that this round has read, for Op.AdmitValues.
	valueBytes int
	// A batch of Gets is read in rounds. rounds counts those that ended; before has the results of
	// the last one. erased is Result.erased by share.
	rounds int
	before []ItemResult
	erased []uint64
}

// share is the part for one request: the indexes of its items, all of one group.
type share struct {
	group *group
	items []int
}

// splitUp starts such an operation. From here on its parts count as active, not the operation
// itself; they start as others end.
func (c *Core) splitUp(now env.Instant, o *op) {
	s := &split{shares: c.shares(now, o), items: make([]ItemResult, len(o.spec.Items))}
	s.erased = make([]uint64, len(s.shares))
	o.split = s
	o.active = false
	c.active--
	c.hold(o, splitting)
}

// shares divides the items by group, in order, and by the limits of one request.
func (c *Core) shares(now env.Instant, o *op) []share {
	groups := make([]*group, len(o.spec.Items))
	order := make([]int, len(groups))
	for i := range groups {
		groups[i], order[i] = c.groupOf(now, o.spec.Items[i].Key), i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(groups[a].id, groups[b].id) })
	limit := c.cfg.MaxBatch
	if o.read && c.cfg.MaxValue > 0 {
		limit = min(limit, max(maxReadBytes/c.cfg.MaxValue, 1))
	}
	var shares []share
	size := 0
	for _, i := range order {
		it := &o.spec.Items[i]
		last := len(shares) - 1
		size += itemBytes(it)
		if last < 0 || shares[last].group != groups[i] || len(shares[last].items) == limit || size > maxBatchBytes {
			shares = append(shares, share{group: groups[i]})
			size, last = itemBytes(it), last+1
		}
		shares[last].items = append(shares[last].items, i)
	}
	return shares
}

func (c *Core) beginPart(now env.Instant, parent *op) {
	s := parent.split
	if s.rounds == maxRounds {
		c.readLocked(now, parent)
		return
	}
	share := &s.shares[s.begun]
	spec := Op{Kind: Batch, Stale: parent.spec.Stale, Follower: parent.spec.Follower, NoSession: parent.spec.NoSession}
	spec.KeepTTL, spec.ReadTTL = parent.spec.KeepTTL, parent.spec.ReadTTL
	spec.Items = make([]Item, len(share.items))
	for i, at := range share.items {
		spec.Items[i] = parent.spec.Items[at]
		if parent.read {
			spec.Items[i] = Item{Kind: Get, Key: spec.Items[i].Key, ReadTTL: spec.Items[i].ReadTTL}
		}
	}
	o := c.newOp(rolePart)
	o.spec, o.read, o.deadline = spec, parent.read, parent.deadline
	o.large = c.weigh(&o.spec, o.read)
	o.parent, o.share, o.group = parent, s.begun, share.group
	s.begun++
	s.open = append(s.open, o)
	if s.begun == len(s.shares) {
		c.hold(parent, gathering)
	}
	o.active = true
	c.active++
	c.dispatch(now, o)
}

// partEnded records the results of a part, and ends the operation with the last one.
func (c *Core) partEnded(parent, o *op, done *Completion) {
	s := parent.split
	s.open = slices.DeleteFunc(s.open, func(p *op) bool { return p == o })
	s.sent += o.attempts
	if !s.admits(&parent.spec, done) {
		done = &Completion{Outcome: Failed, Err: c.errorOf(parent, Failed, ReasonOverloaded, "the values exceed the caller's read limit")}
	}
	s.note(o.share, done)
	if s.begun == len(s.shares) && len(s.open) == 0 {
		c.gathered(parent)
	}
}

// admits reports whether the values that a part has read may be kept.
func (s *split) admits(spec *Op, done *Completion) bool {
	if spec.AdmitValues == nil || done.Outcome != OK || !spec.isRead() {
		return true
	}
	for i := range done.Result.Items {
		s.valueBytes += len(done.Result.Items[i].Value)
	}
	return spec.AdmitValues(s.valueBytes)
}

func (s *split) note(share int, done *Completion) {
	r := &done.Result
	for i, at := range s.shares[share].items {
		it := ItemResult{Outcome: done.Outcome}
		if i < len(r.Items) {
			it = r.Items[i]
			it.Outcome = done.Outcome
		}
		if done.Err != nil {
			it.Err = done.Err
		}
		it.Partition, it.Index, it.Node = r.Partition, r.Index, r.Node
		s.items[at] = it
	}
	s.erased[share] = r.erased
	s.result.Lag = max(s.result.Lag, r.Lag)
	s.result.Duplicate = s.result.Duplicate || r.Duplicate
	if done.Err != nil && (s.first == nil || s.first.Outcome == Failed && done.Outcome == Unknown) {
		s.first = done.Err
	}
}

// gathered ends an operation whose parts have ended. It is OK if they all are; a MultiPut is Failed
// only if no item was or will be applied.
func (c *Core) gathered(parent *op) {
	s := parent.split
	if parent.spec.Kind == Batch {
		c.compare(parent)
		return
	}
	s.result.Items, s.result.ItemResult = s.items, s.items[0]
	done := Completion{Outcome: OK, Result: s.result}
	if s.first != nil {
		var n [Unknown + 1]int
		for i := range s.items {
			n[s.items[i].Outcome]++
		}
		err := *s.first
		err.Outcome, err.Attempts = Failed, s.sent
		if !parent.read && n[Failed] < len(s.items) {
			err.Outcome = Unknown
		}
		if n[Failed] < len(s.items) && n[Unknown] < len(s.items) {
			about := fmt.Sprintf("of %d items %d are ok, %d failed and %d are unknown; see the result of each item", len(s.items), n[OK], n[Failed], n[Unknown])
			if err.Message != "" {
				about += "; first error: " + err.Message
			}
			err.Message = about
		}
		done.Outcome, done.Err = err.Outcome, &err
	}
	c.finish(parent, done)
}

// giveUpParts ends the remaining parts of an operation.
func (c *Core) giveUpParts(now env.Instant, parent *op, reason Reason, message string) {
	s := parent.split
	for share := s.begun; share < len(s.shares); share++ {
		done := Completion{Outcome: Failed, Err: c.errorOf(parent, Failed, reason, message)}
		s.note(share, &done)
	}
	s.begun = len(s.shares)
	if len(s.open) == 0 {
		c.gathered(parent)
		return
	}
	for _, o := range slices.Clone(s.open) {
		why := message
		if reason == ReasonDeadline {
			why = c.deadlineMessage(o)
		}
		c.giveUp(now, o, reason, why)
	}
}
