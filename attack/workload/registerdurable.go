package workload

import (
	"context"
	"fmt"
	"sync"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// This file has the level durable of the workload register.

// registerWrites has the writes that may have taken effect. It is safe for concurrent use.
type registerWrites struct {
	mu sync.Mutex
	// byValue has each write, and newest the acknowledged write of each key that was called last.
	byValue, newest map[string]*Entry
}

func newRegisterWrites() *registerWrites {
	return &registerWrites{byValue: map[string]*Entry{}, newest: map[string]*Entry{}}
}

func (w *registerWrites) add(e Entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byValue[e.Op.Value] = &e
	if newest := w.newest[e.Op.Key]; e.AcknowledgedWrite() && (newest == nil || e.Call > newest.Call) {
		w.newest[e.Op.Key] = &e
	}
}

// outdated reports whether a read has returned a state that an acknowledged write has replaced. The
// writes that overlap the newest one, or whose outcome is unknown, may have come after it.
func (w *registerWrites) outdated(read *Entry) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	newest, source := w.newest[read.Op.Key], w.byValue[read.Result.Value]
	return newest != nil && (!read.Result.Found || source != nil && source.Return < newest.Call)
}

func (w *register) settle(ctx context.Context, s Session) error {
	return w.finals.readAll(ctx, w.keys.final(), func(key string) (e Entry, lack int, err error) {
		e, err = Retry(ctx, s, driver.Op{Kind: driver.Read, Key: key})
		if w.writes.outdated(&e) {
			lack = 1
		}
		return e, lack, err
	})
}

func (w *register) checkDurable(r *Review) *Checked {
	r.level = consistency.Eventual
	entries := w.finals.counted(r.run)
	finals := finalReads(entries)
	l := w.finals.newLoss(true)
	var failed, invented sighting
	for i := range entries {
		e := &entries[i]
		if newest := w.writes.newest[e.Op.Key]; newest != nil && newest.ID == e.ID {
			var seen []observation
			for _, read := range finals[e.Op.Key] {
				seen = append(seen, observation{read, map[string]bool{e.Op.Value: !w.writes.outdated(read)}})
			}
			l.look(e, e.Op.Key, e.Op.Value, seen)
		}
		if e.Op.Kind != driver.Read || e.Outcome != history.OK || !e.Result.Found {
			continue
		}
		switch source := w.writes.byValue[e.Result.Value]; {
		case source == nil || source.Op.Key != e.Op.Key || source.Call > e.Return:
			invented.add(e.Result.Value, e)
		case source.Outcome != history.Unknown && !source.AcknowledgedWrite():
			failed.add(e.Result.Value, source, e)
		}
	}
	l.report(r)
	failed.report(r, oracleDurability, "failed-write-seen", "whose write had failed")
	invented.report(r, oracleDurability, "value-never-written", "that no client had written to that register")
	return r.Checked(fmt.Sprintf("Checked %s on %s for durability: the final reads must return the last acknowledged write of each "+
		"register or one that may have followed it, and no read a value that was not written.",
		plural.Of(len(r.run.Entries), "operation"), plural.Of(countKeys(r.run), "register")))
}
