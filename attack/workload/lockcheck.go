package workload

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// The names of the checks of locks.
const (
	oracleExclusion = "mutual-exclusion"
	oracleFencing   = "fencing"
)

// section is one critical section.
type section struct {
	acquire, read, write *Entry
	// released is the event number at which the client's next successful release returned, or
	// history.Never.
	released int64
}

// sectionsOf returns the critical sections of each lock, in the order of their acquires' calls.
func sectionsOf(run *Run) (locks [][]*section) {
	type holder struct {
		client int
		key    string
	}
	place, unreleased := map[string]int{}, map[holder][]*section{}
	for i := range run.Entries {
		e := &run.Entries[i]
		h := holder{e.Client, e.Op.Key}
		own := unreleased[h]
		switch {
		case acquired(e):
			if _, ok := place[h.key]; !ok {
				place[h.key], locks = len(locks), append(locks, nil)
			}
			s := &section{acquire: e, released: history.Never}
			locks[place[h.key]], unreleased[h] = append(locks[place[h.key]], s), append(own, s)
		case len(own) == 0:
		case e.Op.Kind == counterRead:
			own[len(own)-1].read = e
		case e.Op.Kind == counterWrite:
			own[len(own)-1].write = e
		case e.Op.Kind == driver.Release && e.Outcome == history.OK:
			for _, s := range own {
				s.released = e.Return
			}
			delete(unreleased, h)
		}
	}
	return locks
}

// Check takes O(n log n) time, so it needs no timeout.
func (w *lock) Check(ctx context.Context, run *Run) *Checked {
	r, locks := NewReview(run), sectionsOf(run)
	all := slices.Concat(locks...)
	requireHolders(r, all)
	turnedAway := 0
	for i := range run.Entries {
		if e := &run.Entries[i]; e.Op.Kind == driver.Acquire && e.Outcome == history.OK && !e.Result.Applied {
			turnedAway++
		}
	}
	r.checkRefusals(turnedAway)
	overlapping := 0
	for _, sections := range locks {
		if ctx.Err() != nil {
			r.Undecided("the check of the locks was stopped: %v", context.Cause(ctx))
			break
		}
		pairs := overlaps(sections)
		overlapping += len(pairs)
		if w.options.Expect == Fenced {
			checkTokens(r, sections)
			continue
		}
		for _, pair := range pairs {
			r.Add(overlapFinding(run, pair[0], pair[1]))
		}
	}
	r.Case.Evidence.Add("critical sections that overlapped", int64(overlapping))
	if w.options.Expect != Fenced {
		r.History(jepsenFile, "--model lock", func(to io.Writer) error { return writeSections(to, run) })
		return r.Checked(fmt.Sprintf("Checked %s for mutual exclusion: no two clients may hold a lock at the same time.", plural.Of(len(all), "critical section")))
	}
	tokenless, rejected := 0, 0
	for _, s := range all {
		if s.acquire.Result.Token == 0 {
			tokenless++
		}
		if s.write != nil && !s.write.Result.Applied {
			rejected++
		}
	}
	r.Case.Evidence.Add("writes rejected for a stale token", int64(rejected))
	if tokenless > 0 {
		r.Undecided("%d of %d acquires returned no fencing token, which `expect: fenced` needs: "+
			"let the client return tokens, or use `expect: linearizable`", tokenless, len(all))
	}
	return r.Checked(fmt.Sprintf("Checked the fencing tokens of %s: they must be unique and increase, so that a resource can reject "+
		"the writes of former holders (it rejected %d).", plural.Of(len(all), "critical section"), rejected))
}

// requireHolders implements LOAD-3 for locks.
func requireHolders(r *Review, all []*section) {
	holders, finished := map[int]bool{}, map[int]bool{}
	for _, s := range all {
		if s.acquire.Final {
			finished[s.acquire.Client] = true
		} else {
			holders[s.acquire.Client] = true
		}
	}
	r.Require("clients that held a lock", len(holders), 2, "a lock is only tested if several clients acquire it")
	r.Require("clients with a final acquire", len(finished), r.run.Clients-r.run.Excused, "a lock that cannot be acquired any more excludes everybody")
}

// overlaps returns pairs of sections of which the second began while the first was running. A
// section counts from the read of the counter to its write: both happen while the client believes
// that it holds the lock, however long the responses of the server were delayed.
func overlaps(sections []*section) (pairs [][2]*section) {
	sections = slices.DeleteFunc(slices.Clone(sections), func(s *section) bool { return s.read == nil || s.write == nil })
	slices.SortFunc(sections, func(a, b *section) int { return cmp.Compare(a.read.Return, b.read.Return) })
	var longest *section
	for _, s := range sections {
		// A paused holder overlaps many others, of which the first is enough.
		if longest != nil && s.read.Return < longest.write.Call && (len(pairs) == 0 || pairs[len(pairs)-1][0] != longest) {
			pairs = append(pairs, [2]*section{longest, s})
		}
		if longest == nil || s.write.Call > longest.write.Call {
			longest = s
		}
	}
	return pairs
}

func overlapFinding(run *Run, a, b *section) Finding {
	f := Finding{
		Oracle: oracleExclusion, Aspect: "two-holders",
		Message: fmt.Sprintf("clients %d and %d held the lock %s at the same time, at %s",
			a.acquire.Client, b.acquire.Client, a.acquire.Op.Key, run.seconds(b.read.CallTime)),
		Entries: []Entry{*a.acquire, *a.read, *a.write, *b.acquire, *b.read, *b.write},
	}
	if a.write.Call < b.write.Call {
		a, b = b, a
	}
	f.Details = []string{fmt.Sprintf("An update was lost: client %d wrote %s without having seen the %s that client %d wrote.",
		a.write.Client, a.write.Op.Value, b.write.Op.Value, b.write.Client)}
	if a.acquire.Result.Token != 0 && b.acquire.Result.Token != 0 && a.acquire.Result.Token != b.acquire.Result.Token {
		f.Details = append(f.Details, "The holders had different fencing tokens. If your resource checks them, test with `expect: fenced`.")
	}
	return f
}

// checkTokens checks the fencing tokens of one lock. A pause can delay the response to an acquire
// for any time, so two tokens are ordered only if one acquire returned before the other was called.
func checkTokens(r *Review, sections []*section) {
	sections = slices.DeleteFunc(slices.Clone(sections), func(s *section) bool { return s.acquire.Result.Token == 0 })
	byReturn := slices.SortedFunc(slices.Values(sections), func(a, b *section) int { return cmp.Compare(a.acquire.Return, b.acquire.Return) })
	granted := map[int64]*section{}
	var highest, blamed *Entry
	for _, s := range sections {
		e, token := s.acquire, s.acquire.Result.Token
		for ; len(byReturn) > 0 && byReturn[0].acquire.Return < e.Call; byReturn = byReturn[1:] {
			if earlier := byReturn[0].acquire; highest == nil || earlier.Result.Token > highest.Result.Token {
				highest = earlier
			}
		}
		switch same := granted[token]; {
		case highest != nil && token < highest.Result.Token:
			if blamed != highest { // after a reset, all tokens are too low for a while
				r.Add(Finding{
					Oracle: oracleFencing, Aspect: "token-went-back", Entries: []Entry{*highest, *e},
					Message: fmt.Sprintf("the fencing token of the lock %s went back from %d to %d", e.Op.Key, highest.Result.Token, token),
					Details: []string{"A resource would accept the writes of the earlier holder, and reject those of the later holder."},
				})
			}
			blamed = highest
		case same != nil && (same.acquire.Client != e.Client || same.released < e.Call):
			// A client whose release did not succeed may still hold the lock, and get its token again.
			r.Add(Finding{
				Oracle: oracleFencing, Aspect: "token-repeated", Entries: []Entry{*same.acquire, *e},
				Message: fmt.Sprintf("the lock %s was granted twice with the fencing token %d", e.Op.Key, token),
				Details: []string{"A resource cannot tell the two holders apart."},
			})
		}
		granted[token] = s
	}
}

// writeSections writes the critical sections as the history of a lock that never expires.
func writeSections(w io.Writer, run *Run) error {
	entries := slices.DeleteFunc(slices.Clone(run.Entries), func(e Entry) bool { return e.Op.Kind != counterRead && e.Op.Kind != counterWrite })
	return writeJepsen(w, run, entries, func(e *Entry) (string, any, any) {
		if e.Op.Kind == counterRead {
			return "acquire", nil, nil
		}
		return "release", nil, nil
	})
}
