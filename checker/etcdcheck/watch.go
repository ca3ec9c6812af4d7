package etcdcheck

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

func (c *checker) checkWatches() {
	// Unless a finding has stopped the model, nobody has seen the revision after its last one.
	gap := c.Model.Revision() + 1
	hasGap := c.acknowledged[gap] == nil && c.witnesses[gap].event == nil
	compacted := c.Model.Clone()
	compacted.Apply(&etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: min(c.Compacted, compacted.Revision())}})
	for _, w := range c.Watches {
		f := CheckWatch(compacted, w)
		if f != nil && c.acknowledged[f.Missed] != nil {
			f.IDs = append(f.IDs, c.acknowledged[f.Missed].ID)
		}
		c.report(f)
		if w.Compacted > c.Compacted {
			c.report(finding("watch/canceled", nil, "a watch was canceled as compacted at revision %d, but nobody has compacted beyond %d", w.Compacted, c.Compacted))
		}
		for _, s := range w.Spans {
			c.Events += len(s.Events)
			if hasGap && w.seesAll() && s.First <= gap && gap <= s.Last {
				c.report(finding("watch/missed-event", []int{s.ID}, "a watch of all keys has skipped the revision %d", gap))
			}
		}
	}
}

// CheckWatch returns the first difference between a watch and a model, up to the model's revision.
// It returns nil if there is none.
func CheckWatch(m *etcdmodel.Model, w Watch) *Finding {
	if f := checkOrder(w); f != nil {
		return f
	}
	for _, s := range w.Spans {
		got := slices.DeleteFunc(slices.Clone(s.Events), func(e *etcdpb.Event) bool { return e.Kv.GetModRevision() > m.Revision() })
		want := m.Events(w.Request, s.First, s.Last)
		if m.SameEvents(got, want) {
			continue
		}
		missing := slices.IndexFunc(want, func(e *etcdpb.Event) bool {
			return !slices.ContainsFunc(got, func(other *etcdpb.Event) bool { return sameChange(e, other) })
		})
		if missing < 0 {
			return wrongEvent(m, w, s, got, want)
		}
		return missedEvent(s, want[missing])
	}
	return nil
}

func missedEvent(s Span, e *etcdpb.Event) *Finding {
	aspect, change := "watch/missed-event", "put"
	if e.Type == etcdpb.Event_DELETE {
		aspect, change = "watch/missed-deletion", "deletion"
	}
	watch := fmt.Sprint("a watch from revision ", s.First)
	if len(s.Events) == 0 {
		aspect, watch = "watch/early-progress", fmt.Sprintf("a watch was told that it had all events up to revision %d, but", s.Last)
	}
	f := finding(aspect, []int{s.ID}, "%s did not receive the %s of %q at revision %d", watch, change, e.Kv.Key, e.Kv.ModRevision)
	f.Missed = e.Kv.ModRevision
	return f
}

func sameChange(a, b *etcdpb.Event) bool {
	return a.Type == b.Type && a.Kv.GetModRevision() == b.Kv.GetModRevision() && string(a.Kv.GetKey()) == string(b.Kv.GetKey())
}

// wrongEvent describes the first event of a span that differs from the model's.
func wrongEvent(m *etcdmodel.Model, w Watch, s Span, got, want []*etcdpb.Event) *Finding {
	at := 0
	for at < len(want) && m.SameEvents(got[at:at+1], want[at:at+1]) {
		at++
	}
	return finding("watch/wrong-event", []int{s.ID}, "the watch {%v} received {%v}, but the writes imply %v", w.Request, got[at], want[at:min(at+1, len(want))])
}

// checkOrder needs no model, so it also covers the revisions that the model has not reached.
func checkOrder(w Watch) *Finding {
	// newest is the revision of the newest event, and ids has its span and the later ones.
	var newest int64
	var ids []int
	for _, s := range w.Spans {
		least := s.First
		for _, e := range s.Events {
			switch revision := e.Kv.GetModRevision(); {
			case revision >= least:
				least, newest = revision, revision
			case revision <= newest:
				return finding("watch/went-back", append(ids, s.ID), "a watch went back in time: it received revision %d after revision %d", revision, newest)
			case len(ids) > 0:
				return finding("watch/early-progress", append(ids, s.ID), "a watch was told that it had all events up to revision %d, and then received revision %d", s.First-1, revision)
			default:
				return finding("watch/before-start", []int{s.ID}, "a watch from revision %d received revision %d", s.First, revision)
			}
		}
		if len(s.Events) > 0 {
			ids = nil
		}
		ids = append(ids[:min(len(ids), 1)], s.ID)
	}
	return nil
}
