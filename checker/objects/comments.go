package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// checkComments checks each read by itself, as Jepsen's comments workload for CockroachDB does: a
// read that shows an insert must also show every insert that had completed before that insert
// began. In addition, a read may show only values whose insert had begun when the read returned.
//
// It is enough to look at the insert that began last among those that a read shows. The read is
// complete if it shows as many inserts that completed before that call as the history has.
func checkComments(_ *checking, ops []*Operation) decision {
	t := newCommentTable(ops)
	var gaps, phantoms commentFlaws
	reads := 0
	for _, read := range ops {
		if read.Action != Members || !read.answered() {
			continue
		}
		reads++
		latest, phantom := t.mark(read)
		if latest != nil && !t.showsAllBefore(latest) {
			gaps.add(read)
		}
		if phantom >= 0 {
			phantoms.add(read)
		}
	}
	// A gap is what this workload looks for, and it is a violation even in an excerpt of a history.
	switch {
	case gaps.first != nil:
		return t.explainGap(gaps.first, gaps.others(reads))
	case phantoms.first != nil:
		return t.explainPhantom(phantoms.first, phantoms.others(reads))
	}
	return decision{}
}

// commentFlaws are the reads that break one rule.
type commentFlaws struct {
	first *Operation
	count int
}

func (f *commentFlaws) add(read *Operation) {
	f.first = cmp.Or(f.first, read)
	f.count++
}

// others returns the end of a sentence about the first read.
func (f *commentFlaws) others(reads int) string {
	if f.count == 1 {
		return ""
	}
	return fmt.Sprintf("; %d of %d reads are wrong in this way", f.count, reads)
}

// comment is a value with its inserts. If the value was inserted several times, it can be visible
// from the earliest call, and it is certainly stored from the earliest return.
type comment struct {
	began, completed *Operation
	// shown is set if the last read that was marked shows the value.
	shown bool
}

type commentTable struct {
	byValue map[string]*comment
	// byCompletion has all comments, sorted by the return of their insert.
	byCompletion []*comment
	// shown are the distinct comments of the last read that was marked.
	shown []*comment
}

func newCommentTable(ops []*Operation) *commentTable {
	t := &commentTable{byValue: map[string]*comment{}}
	for _, o := range ops {
		if o.Action != Insert {
			continue
		}
		switch c := t.byValue[o.Value]; {
		case c == nil:
			c = &comment{began: o, completed: o}
			t.byValue[o.Value], t.byCompletion = c, append(t.byCompletion, c)
		case o.Return < c.completed.Return:
			c.completed = o
		}
	}
	slices.SortFunc(t.byCompletion, func(a, b *comment) int { return cmp.Compare(a.completed.Return, b.completed.Return) })
	return t
}

// mark notes the comments that a read shows. It returns the insert that began last among them, and
// the index of the first value that nobody had begun to insert, or -1.
func (t *commentTable) mark(read *Operation) (latest *Operation, phantom int) {
	for _, c := range t.shown {
		c.shown = false
	}
	t.shown, phantom = t.shown[:0], -1
	for i, v := range read.Values {
		switch c := t.byValue[v]; {
		case c == nil || read.before(c.began):
			if phantom < 0 {
				phantom = i
			}
		case !c.shown:
			c.shown, t.shown = true, append(t.shown, c)
			if latest == nil || c.began.Call > latest.Call {
				latest = c.began
			}
		}
	}
	return latest, phantom
}

// completedBefore returns the comments whose insert had completed when an operation began.
func (t *commentTable) completedBefore(o *Operation) []*comment {
	n, _ := slices.BinarySearchFunc(t.byCompletion, o.Call, func(c *comment, call int64) int { return cmp.Compare(c.completed.Return, call) })
	return t.byCompletion[:n]
}

// showsAllBefore reports whether the marked read shows all inserts that completed before another
// insert began.
func (t *commentTable) showsAllBefore(insert *Operation) bool {
	shown := 0
	for _, c := range t.shown {
		if c.completed.before(insert) {
			shown++
		}
	}
	return shown == len(t.completedBefore(insert))
}

func (t *commentTable) explainGap(read *Operation, others string) decision {
	latest, _ := t.mark(read)
	required := t.completedBefore(latest)
	missing := required[slices.IndexFunc(required, func(c *comment) bool { return !c.shown })].completed
	return violation(fmt.Sprintf("a read%s shows %s but not %s, although the insert of %[3]s%[4]s had completed before the insert of %[2]s%[5]s began%[6]s",
		read.cited(), quote(latest.Value), quote(missing.Value), missing.cited(), latest.cited(), others), missing, latest, read)
}

func (t *commentTable) explainPhantom(read *Operation, others string) decision {
	_, phantom := t.mark(read)
	value := read.Values[phantom]
	if c := t.byValue[value]; c != nil {
		return violation(fmt.Sprintf("a read%s shows %s, but it returned before the insert of that value%s began%s",
			read.cited(), quote(value), c.began.cited(), others), read, c.began)
	}
	return violation(fmt.Sprintf("a read%s shows %s, which nobody inserted or whose insert failed%s", read.cited(), quote(value), others), read)
}
