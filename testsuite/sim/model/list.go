package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// List is a list that has succeeded. It must show the state of all partitions at one point in time.
type List struct {
	// Span is ignored for a list of a Txn.
	Span
	Spec   core.ListSpec
	Result core.Result
	// Own has the values that the list's transaction had written before. A deleted key has nil.
	Own map[string][]byte
}

// RecordList records a list.
func (m *Model) RecordList(l List) { m.lists = append(m.lists, l) }

// String describes the request.
func (l *List) String() string {
	s := &l.Spec
	return fmt.Sprintf("the list of prefix %q from %q to %q (limit %d, %d bytes, reverse: %t, keys only: %t, count only: %t)",
		s.Prefix, s.From, s.To, s.Limit, s.MaxBytes, s.Reverse, s.KeysOnly, s.CountOnly)
}

// Selects reports whether a key is in the range of the list.
func (l *List) Selects(key string) bool {
	s := &l.Spec
	return strings.HasPrefix(key, string(s.Prefix)) && key >= string(s.From) && (len(s.To) == 0 || key < string(s.To))
}

// Shows reports whether the result says if a key exists. pair is nil unless it does.
func (l *List) Shows(key string) (pair *core.Pair, shown bool) {
	pairs := l.Result.Pairs
	if i := slices.IndexFunc(pairs, func(p core.Pair) bool { return string(p.Key) == key }); i >= 0 {
		return &pairs[i], true
	}
	omitted := l.Result.More && len(pairs) > 0 && l.precedes(string(pairs[len(pairs)-1].Key), key)
	return nil, l.Selects(key) && !l.Spec.CountOnly && !omitted
}

func (l *List) precedes(a, b string) bool { return a != b && a < b != l.Spec.Reverse }

// Malformed describes what is wrong with the result whatever the store contains, or returns "".
func (l *List) Malformed() string {
	s, r := &l.Spec, &l.Result
	size, full := 0, false
	for i, p := range r.Pairs {
		switch key := string(p.Key); {
		case s.CountOnly || full:
			return fmt.Sprintf("has the key %q beyond its limits", key)
		case !l.Selects(key):
			return fmt.Sprintf("has the key %q, which is not in its range", key)
		case i > 0 && !l.precedes(string(r.Pairs[i-1].Key), key):
			return fmt.Sprintf("has the key %q after %q", key, r.Pairs[i-1].Key)
		case s.KeysOnly && len(p.Value) > 0:
			return fmt.Sprintf("has the value of %q", key)
		}
		size += len(p.Key) + len(p.Value)
		full = i+1 == s.Limit || s.MaxBytes > 0 && size >= s.MaxBytes
	}
	switch {
	case r.More && !full:
		return fmt.Sprintf("was cut short after %d keys, before any limit", len(r.Pairs))
	case !s.CountOnly && r.Count != len(r.Pairs):
		return fmt.Sprintf("has %d keys, but a count of %d", len(r.Pairs), r.Count)
	}
	return l.contradictsOwnWrites()
}

func (l *List) contradictsOwnWrites() (first string) {
	for key, value := range l.Own {
		p, shown := l.Shows(key)
		if shown && ((p == nil) != (value == nil) || p != nil && !l.Spec.KeysOnly && string(p.Value) != string(value)) {
			if text := fmt.Sprintf("does not show its transaction's own write of %q", key); first == "" || text < first {
				first = text
			}
		}
	}
	return first
}

// tally is a claim about how many of some keys exist.
type tally struct {
	keys []*key
	// The number is at least least and, if exact is set, no more than that.
	least int
	exact bool
}

// claims returns what a list says about the store: the states of the keys that it shows, and how
// many of the other keys in its range exist.
func (m *Model) claims(l *List) (observations []observation, rest tally) {
	rest.exact = l.Spec.CountOnly
	if rest.exact {
		rest.least = l.Result.Count
	} else if l.Result.More {
		rest.least = 1
	}
	for name, value := range l.Own {
		if _, shown := l.Shows(name); !shown && l.Selects(name) && value != nil {
			rest.least--
		}
	}
	keys := m.keysWithPrefix(string(l.Spec.Prefix))
	for _, p := range l.Result.Pairs {
		if m.keys[string(p.Key)] == nil {
			keys = append(keys, m.key(string(p.Key)))
		}
	}
	for _, k := range keys {
		_, own := l.Own[k.name]
		switch p, shown := l.Shows(k.name); {
		case own || !l.Selects(k.name):
		case !shown:
			rest.keys = append(rest.keys, k)
		default:
			observations = append(observations, observation{k, func(s state) bool {
				return s.found == (p != nil) && (p == nil || s.version == p.Version && (l.Spec.KeysOnly || s.value == string(p.Value)))
			}})
		}
	}
	return observations, rest
}

// mayHold reports whether a tally may have been true in one of some periods.
func (m *Model) mayHold(t tally, periods []period, within interval) bool {
	type partial struct {
		period
		found int
	}
	var all []partial
	for _, p := range periods {
		all = append(all, partial{p, 0})
	}
	for _, k := range t.keys {
		var next []partial
		for found := range 2 {
			for _, a := range m.possible(observation{k, func(s state) bool { return s.found == (found == 1) }}, within) {
				for _, b := range all {
					if both, ok := a.overlap(b.period); ok && !slices.Contains(next, partial{both, b.found + found}) {
						next = append(next, partial{both, b.found + found})
					}
				}
			}
		}
		all = next
	}
	return slices.ContainsFunc(all, func(p partial) bool { return p.found == t.least || p.found > t.least && !t.exact })
}

// checkLists checks MODEL-8.
func (m *Model) checkLists() *verdict.Violation {
	for i := range m.lists {
		m.counts.Responses++
		if v := m.checkList(&m.lists[i], m.lists[i].Span); v != nil {
			return v
		}
	}
	return nil
}

func (m *Model) checkList(l *List, span Span) *verdict.Violation {
	if wrong := l.Malformed(); wrong != "" {
		return violationf("list/malformed", "in %v, %v %s", span, l, wrong)
	}
	observations, rest := m.claims(l)
	within := span.interval()
	for _, o := range observations {
		if len(m.possible(o, within)) == 0 {
			seen := state{}
			if p, _ := l.Shows(o.key.name); p != nil {
				seen = state{found: true, value: string(p.Value), version: p.Version}
			}
			return violationf("list/real-time", "in %v, %v shows a key as %v, but %s", span, l, seen, m.statesDuring(o.key, within))
		}
	}
	switch periods := m.commonPeriods(observations, within); {
	case len(periods) == 0:
		return violationf("list/not-atomic", "in %v, %v shows states that were never current together", span, l)
	case !m.mayHold(rest, periods, within):
		return violationf("list/count", "in %v, %v has a count of %d (more: %t), but the range never had that many keys then",
			span, l, l.Result.Count, l.Result.More)
	}
	return nil
}
