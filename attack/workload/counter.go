package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// counter adds to counters and reads them.
type counter struct {
	object

	mu   sync.Mutex
	sums map[string]*sums
}

// sums are the values that a counter may have after all additions.
type sums struct {
	lowest int64
	// Bit n of above is set if the counter may be lowest+n.
	above big.Int
}

func newSums() *sums {
	s := &sums{}
	s.above.SetInt64(1)
	return s
}

func (s *sums) add(delta int64, outcome history.Outcome) {
	switch outcome {
	case history.OK:
		s.lowest += delta
	case history.Unknown:
		s.lowest += min(delta, 0)
		s.above.Or(&s.above, new(big.Int).Lsh(&s.above, uint(max(delta, -delta))))
	}
}

func (s *sums) has(n int64) bool {
	return n >= s.lowest && n < s.lowest+int64(s.above.BitLen()) && s.above.Bit(int(n-s.lowest)) == 1
}

func newCounter(o Options) Workload {
	limit := 200
	if o.Expect == Durable {
		limit = 500 // every client reads every key at the end
	}
	return &counter{
		object: newObject(o, newKeyring(&o, "c", vary(&o, "keys", 1, 2, 4), limit), objects.Counter, driver.Count, readShare(0.1)),
		sums:   map[string]*sums{},
	}
}

func (w *counter) Step(ctx context.Context, s Session) {
	if p := w.mix.next(); w.roles.reads(s, p) {
		w.roles.read(ctx, s, driver.Op{Kind: driver.Count, Key: w.keys.pick(s.Rand()).name})
	} else {
		w.Write(ctx, p.spoiling(s), "")
	}
}

func (w *counter) Write(ctx context.Context, s Session, key string) Entry {
	key = w.keys.orAny(key, s)
	// Equal additions let the checker decide without a search.
	delta := int64(1)
	if w.options.Negative {
		delta = s.Rand().Int64N(10) - 5
		if delta >= 0 {
			delta++
		}
	}
	e := w.roles.write(ctx, s, w.keys, driver.Op{Kind: driver.Add, Key: key, Delta: delta})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sumsOf(key).add(delta, e.Outcome)
	return e
}

// sumsOf requires w.mu.
func (w *counter) sumsOf(key string) *sums {
	if w.sums[key] == nil {
		w.sums[key] = newSums()
	}
	return w.sums[key]
}

func (w *counter) Final(ctx context.Context, s Session) error {
	return w.final(ctx, s, func(e *Entry) int {
		w.mu.Lock()
		defer w.mu.Unlock()
		if sums := w.sumsOf(e.Op.Key); !sums.has(e.Result.Count) {
			return int(max(1, sums.lowest-e.Result.Count))
		}
		return 0
	})
}

// additions summarizes the additions to one counter.
type additions struct {
	key                   string
	acknowledged, unknown []*Entry
	failed                []*Entry
}

func (w *counter) Check(ctx context.Context, run *Run) *Checked {
	var all []*additions
	byKey := map[string]*additions{}
	for i := range run.Entries {
		e := &run.Entries[i]
		a := byKey[e.Op.Key]
		if a == nil {
			a = &additions{key: e.Op.Key}
			byKey[a.key], all = a, append(all, a)
		}
		switch {
		case e.Op.Kind != driver.Add:
		case e.Outcome == history.OK:
			a.acknowledged = append(a.acknowledged, e)
		case e.Outcome == history.Unknown:
			a.unknown = append(a.unknown, e)
		default:
			a.failed = append(a.failed, e)
		}
	}
	r, entries := w.review(run), w.finals.counted(run)
	w.checkModel(ctx, r, entries, w.explainLoss(r, all, finalReads(entries)), func(f *Finding, key string) { w.suspectRules(f, byKey[key]) })
	promise := "for linearizability: each read must return the sum of the additions before it."
	if w.durable() {
		promise = "for durability: the final reads of every client must include each acknowledged addition exactly once."
	}
	return r.Checked(fmt.Sprintf("Checked %s on %s %s", plural.Of(len(run.Entries), "operation"), plural.Of(len(all), "counter"), promise))
}

// explainLoss reports the counters whose final reads are all too low. A count does not show which
// increments are missing, so the explanation has the period in which the counter was in use.
func (w *counter) explainLoss(r *Review, all []*additions, finals map[string][]*Entry) map[string]bool {
	if w.options.Negative {
		return nil
	}
	f, keys := Finding{Oracle: oracleDurability, Aspect: "lost-writes"}, map[string]bool{}
	lost, total := 0, 0
	for _, a := range all {
		total += len(a.acknowledged)
		if len(finals[a.key]) == 0 {
			continue
		}
		highest := finals[a.key][0]
		for _, e := range finals[a.key] {
			if e.Result.Count > highest.Result.Count {
				highest = e
			}
		}
		if n := highest.Result.Count; n < 0 || n >= int64(len(a.acknowledged)) {
			continue
		}
		missing := len(a.acknowledged) - int(highest.Result.Count)
		lost, keys[a.key] = lost+missing, true
		if len(keys) <= maxBursts {
			f.Entries, f.intact = append(f.Entries, *highest), cmp.Or(f.intact, a.acknowledged[0].ReturnTime)
			f.Details = append(f.Details, fmt.Sprintf("The counter %s lacks %d of the %s", a.key, missing, r.run.describeBurst(a.acknowledged)))
		}
	}
	if lost > 0 {
		f.Message, f.timed = fmt.Sprintf("at least %d of %d acknowledged writes were lost", lost, total), true
		r.Add(f)
	}
	return keys
}

// suspectRules names the rules of failed additions, if they could explain a read (LOAD-5).
func (w *counter) suspectRules(f *Finding, a *additions) {
	var rules []string
	for _, read := range f.Entries {
		if read.Op.Kind != driver.Count {
			continue
		}
		attempted := int64(0)
		for _, e := range slices.Concat(a.acknowledged, a.unknown) {
			if e.Call < read.Return {
				attempted++
			}
		}
		for _, e := range a.failed {
			if e.Call < read.Return && (w.options.Negative || read.Result.Count > attempted) && !slices.Contains(rules, e.Rule) {
				rules = append(rules, e.Rule)
			}
		}
	}
	for _, rule := range rules[:min(len(rules), 3)] {
		f.Details = append(f.Details, "Additions to this counter count as failed"+doubt(rule))
	}
}
