package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// maxReadBytes is the most that a node returns for one request (see maxResult in kv/machine).
const maxReadBytes = 32 << 20

// splitter executes the operations that need several requests: MultiGet, MultiPut, and batches of
// Gets that span partitions. It divides such an operation into parts and combines their results
// (CORE-14).
type splitter struct {
	cfg        *Config
	router     *router
	ops        *opTable
	dispatcher dispatcher
}

// split is the state of one split operation.
type split struct {
	// asked are the items of the operation, in which a range is divided by partition. items has
	// their results.
	asked  []Item
	shares []share
	// started counts the shares whose parts have been started, and open are the parts in progress.
	started int
	open    []*op
	items   []ItemResult
	// firstErr is the error of the first part that ended as Unknown or, if none did, as Failed.
	firstErr *Error
	// result accumulates the fields that apply to the whole operation, and attempts counts the
	// attempts of all parts.
	result   Result
	attempts int
	// valueBytes is the size of the values that the current round has read, for Op.AdmitValues.
	valueBytes int
	// A batch of Gets is read in rounds. rounds counts the finished rounds, and previous has the
	// results of the latest one. lastDelete has Result.lastDelete for each share.
	rounds     int
	previous   []ItemResult
	lastDelete []uint64
}

// share is the content of one part: the indexes of some items, all of which belong to one group.
type share struct {
	group *group
	items []int
}

// split divides an operation into shares. From now on its parts count as active instead of the
// operation itself, and Core.advance starts them as capacity allows.
func (sp *splitter) split(now env.Instant, o *op) {
	asked := sp.router.routes.expandRanges(o.spec.Items)
	shares := sp.shares(now, o, asked)
	o.split = &split{asked: asked, shares: shares, items: make([]ItemResult, len(asked)), lastDelete: make([]uint64, len(shares))}
	sp.ops.deactivate(o)
	sp.ops.hold(o, splitting)
}

// shares divides the items by group, and further so that each share fits into one request. The
// items of a group keep their order.
func (sp *splitter) shares(now env.Instant, o *op, items []Item) []share {
	groups := make([]*group, len(items))
	order := make([]int, len(groups))
	for i := range groups {
		groups[i], order[i] = sp.router.itemGroup(now, &items[i]), i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(groups[a].id, groups[b].id) })
	limit := sp.cfg.maxPart()
	if o.read && sp.cfg.MaxValue > 0 {
		limit = min(limit, max(maxReadBytes/sp.cfg.MaxValue, 1))
	}
	var shares []share
	size := 0
	for _, i := range order {
		it := &items[i]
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

// startPart starts the next part of a split operation.
func (sp *splitter) startPart(now env.Instant, parent *op) {
	s := parent.split
	if s.rounds == maxRounds {
		sp.readWithLocks(now, parent)
		return
	}
	share := &s.shares[s.started]
	spec := Op{Kind: Batch, Stale: parent.spec.Stale, Follower: parent.spec.Follower, NoSession: parent.spec.NoSession}
	spec.KeepTTL, spec.ReadTTL = parent.spec.KeepTTL, parent.spec.ReadTTL
	spec.Reservation = parent.spec.Reservation
	spec.Items = make([]Item, len(share.items))
	for i, at := range share.items {
		spec.Items[i] = s.asked[at]
		if parent.read && spec.Items[i].Kind != RequireRange {
			spec.Items[i] = Item{Kind: Get, Key: spec.Items[i].Key, ReadTTL: spec.Items[i].ReadTTL}
		}
	}
	o := sp.ops.newOp(rolePart)
	o.spec, o.read, o.deadline = spec, parent.read, parent.deadline
	o.submitted = now
	o.measure(sp.cfg.LargeBytes)
	o.parent, o.share, o.group = parent, s.started, share.group
	s.started++
	s.open = append(s.open, o)
	if s.started == len(s.shares) {
		sp.ops.hold(parent, gathering)
	}
	sp.ops.activate(o)
	sp.dispatcher.dispatch(now, o)
}

// partEnded records the results of a part. After the last part it concludes the whole operation.
func (sp *splitter) partEnded(part *op, done *Completion) {
	parent := part.parent
	s := parent.split
	s.open = slices.DeleteFunc(s.open, func(o *op) bool { return o == part })
	s.attempts += part.attempts
	if !s.admits(&parent.spec, done) {
		done = &Completion{Outcome: Failed, Err: parent.newError(Failed, ReasonOverloaded, "the values exceed the caller's read limit")}
	}
	s.record(part.share, done)
	if s.started == len(s.shares) && len(s.open) == 0 {
		sp.conclude(parent)
	}
}

// admits reports whether the caller's read limit allows keeping the values that a part has read.
func (s *split) admits(spec *Op, done *Completion) bool {
	if spec.AdmitValues == nil || done.Outcome != OK || !spec.isRead() {
		return true
	}
	for i := range done.Result.Items {
		s.valueBytes += len(done.Result.Items[i].Value)
	}
	return spec.AdmitValues(s.valueBytes)
}

// record copies the outcome and the results of a share to its items.
func (s *split) record(share int, done *Completion) {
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
	s.lastDelete[share] = r.lastDelete
	s.result.Lag = max(s.result.Lag, r.Lag)
	s.result.ConditionFailed = s.result.ConditionFailed || r.ConditionFailed
	s.result.Duplicate = s.result.Duplicate || r.Duplicate
	s.result.contended = s.result.contended || r.contended
	if done.Err != nil && (s.firstErr == nil || s.firstErr.Outcome == Failed && done.Outcome == Unknown) {
		s.firstErr = done.Err
	}
}

// conclude handles an operation whose parts have all ended. The operation is OK if every part is.
// A MultiPut is Failed only if none of its items was or will be applied.
func (sp *splitter) conclude(parent *op) {
	s := parent.split
	if parent.spec.Kind == Batch {
		sp.finishRound(parent)
		return
	}
	s.result.Items, s.result.ItemResult = s.items[:len(parent.spec.Items)], s.items[0]
	done := Completion{Outcome: OK, Result: s.result}
	if s.firstErr != nil {
		var n [Unknown + 1]int
		for i := range s.items {
			n[s.items[i].Outcome]++
		}
		err := *s.firstErr
		err.Outcome, err.Attempts = Failed, s.attempts
		if !parent.read && n[Failed] < len(s.items) {
			err.Outcome = Unknown
		}
		if n[Failed] < len(s.items) && n[Unknown] < len(s.items) {
			summary := fmt.Sprintf("of %d items %d are ok, %d failed and %d are unknown; see the result of each item", len(s.items), n[OK], n[Failed], n[Unknown])
			if err.Message != "" {
				summary += "; first error: " + err.Message
			}
			err.Message = summary
		}
		done.Outcome, done.Err = err.Outcome, &err
	}
	sp.dispatcher.finish(parent, done)
}

// giveUp ends the remaining parts of an operation, and thereby the operation itself.
func (sp *splitter) giveUp(now env.Instant, parent *op, reason Reason, message string) {
	s := parent.split
	for share := s.started; share < len(s.shares); share++ {
		done := Completion{Outcome: Failed, Err: parent.newError(Failed, reason, message)}
		s.record(share, &done)
	}
	s.started = len(s.shares)
	if len(s.open) == 0 {
		sp.conclude(parent)
		return
	}
	for _, part := range slices.Clone(s.open) {
		why := message
		if reason == ReasonDeadline {
			why = part.deadlineMessage(nil) // a part never waits for the routing table
		}
		sp.dispatcher.giveUp(now, part, reason, why)
	}
}
