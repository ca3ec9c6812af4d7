package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
)

// fault is a fault or change of the run, and what happened while it was active.
type fault struct {
	Number  int    `json:"n"`
	Kind    string `json:"kind"`
	Targets []int  `json:"targets"`
	// Change: it was requested by an operator, and lasted until it was done.
	Change bool  `json:"change"`
	From   int64 `json:"from"`
	To     int64 `json:"to"`
	// Effects is the number of its effects; 0: it found nothing to hit.
	Effects uint64 `json:"effects"`
	// First is the time of the first one, -1 if unknown.
	First int64 `json:"first"`
	meanwhile
}

// Nodes are the nodes that were hit.
func (s *fault) Nodes() string {
	if len(s.Targets) == 0 {
		return "all"
	}
	var names []string
	for _, n := range s.Targets {
		names = append(names, strconv.Itoa(n))
	}
	return strings.Join(names, ", ")
}

// faultsOf finds the faults in a log.
func faultsOf(log *events.Log, c clock, end int64) []fault {
	list := []fault{}
	if log == nil {
		return list
	}
	at := map[int]int{}
	for _, e := range slices.Concat(log.Before(), log.After()) {
		switch n, begun := at[e.Fault]; {
		case e.Kind == events.Fault, e.Kind == events.Change:
			at[e.Fault] = len(list)
			list = append(list, fault{Number: e.Fault, Kind: e.Name, Targets: slices.Clone(e.Targets), From: c.us(e.At), To: end, First: -1, Change: e.Kind == events.Change})
		case e.Kind == events.TookEffect && begun:
			list[n].First = c.us(e.At)
		case e.Kind == events.FaultEnd && begun:
			list[n].To, list[n].Effects = c.us(e.At), e.Count
		}
	}
	return list
}

type tally []int64

// in is the number of times within a period.
func (t tally) in(from, to int64) int {
	low, _ := slices.BinarySearch(t, from)
	high, _ := slices.BinarySearch(t, to+1)
	return high - low
}

// ends are the times at which operations ended, by outcome, and at which leaders were elected.
type ends struct {
	byOutcome [history.Unknown + 1]tally
	leaders   tally
}

func endsOf(h *history.History, leaders tally, c clock) *ends {
	e := &ends{leaders: leaders}
	for i := range h.Operations {
		op := &h.Operations[i]
		_, to, _ := c.span(op)
		e.byOutcome[op.Outcome] = append(e.byOutcome[op.Outcome], to)
	}
	for o := range e.byOutcome {
		slices.Sort(e.byOutcome[o])
	}
	slices.Sort(e.leaders)
	return e
}

// meanwhile is what happened in a period.
type meanwhile struct {
	// OK, Failed and Unknown are numbers of operations, Leaders of elections.
	OK      int `json:"ok"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
	Leaders int `json:"leaders"`
}

func (e *ends) in(from, to int64) meanwhile {
	return meanwhile{
		OK: e.byOutcome[history.OK].in(from, to), Failed: e.byOutcome[history.Failed].in(from, to),
		Unknown: e.byOutcome[history.Unknown].in(from, to), Leaders: e.leaders.in(from, to),
	}
}

// kindRow summarizes the faults of one kind. Overlapping ones count once.
type kindRow struct {
	Kind             string
	Count, Effective int
	meanwhile
	On int64 // microseconds that at least one was on
	// until is the end of the last one so far.
	until int64
}

// byKind summarizes faults, which are sorted by From, the most frequent kind first.
func byKind(list []fault, e *ends) []kindRow {
	rows := map[string]*kindRow{}
	var out []kindRow
	for i := range list {
		s := &list[i]
		r := rows[s.Kind]
		if r == nil {
			r = &kindRow{Kind: s.Kind, until: -1}
			rows[s.Kind] = r
		}
		r.Count++
		if s.Effects > 0 {
			r.Effective++
		}
		from := max(s.From, r.until+1)
		if from > s.To {
			continue
		}
		m := e.in(from, s.To)
		r.OK, r.Failed, r.Unknown, r.Leaders = r.OK+m.OK, r.Failed+m.Failed, r.Unknown+m.Unknown, r.Leaders+m.Leaders
		r.On, r.until = r.On+s.To-from, s.To
	}
	for _, r := range rows {
		out = append(out, *r)
	}
	slices.SortFunc(out, func(a, b kindRow) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Kind, b.Kind)) })
	return out
}
