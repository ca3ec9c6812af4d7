package objects

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
)

// stringConflict is a violation under the current attributions of some reads.
type stringConflict struct {
	decision
	// reads are those whose attributions the violation depends on.
	reads []*stringRead
	// joined is set if the conflict stands for several attributions.
	joined bool
}

// stringOrder decides a string whose reads are attributed to writes. It returns nil if there is a
// linearization.
//
// A put, the appends that reads show after it, and these reads form a block: they take effect in a
// known order, with no other write between them. A write that no read shows is a block by itself;
// if it is an append, the next put hides it. The blocks can be put in sequence unless there are two
// of which each has an operation that returned before an operation of the other one was called.
// This is the zone test of Gibbons and Korach for registers.
func stringOrder(writes []*Operation, reads []*stringRead) *stringConflict {
	links := make([]stringLink, len(writes))
	for _, r := range reads {
		if conflict := stringLinkRead(writes, links, r); conflict != nil {
			return conflict
		}
	}
	var blocks []stringBlock
	for i, w := range writes {
		if w.Action == Append && links[i].shownBy != nil {
			continue
		}
		block, conflict := newStringBlock(writes, links, int32(i))
		if conflict != nil {
			return conflict
		}
		blocks = append(blocks, block)
	}
	return stringOverlap(writes[0], blocks)
}

// stringLink is what the reads say about one write.
type stringLink struct {
	// shownBy is a read that shows the write, or nil.
	shownBy *stringRead
	// next is the append that directly follows the write, or 0.
	next int32
	// Among the reads whose text ends with the write, firstDone returned first and lastCalled was
	// called last.
	firstDone, lastCalled *stringRead
}

// stringLinkRead adds a read to the links, unless it contradicts an earlier read.
func stringLinkRead(writes []*Operation, links []stringLink, r *stringRead) *stringConflict {
	link := &links[r.parse[0]]
	link.shownBy = cmp.Or(link.shownBy, r)
	for _, w := range r.parse[1:] {
		switch other := links[w].shownBy; {
		case link.next == w:
		case link.next != 0:
			other = links[link.next].shownBy
			return stringExplainFork(other, writes[link.next], r, writes[w])
		case other == r:
			return newStringConflict(violation(fmt.Sprintf("a read%s shows the append of %s%s twice",
				r.op.cited(), quote(writes[w].Value), writes[w].cited()), writes[w]), r)
		case other != nil:
			return newStringConflict(violation(fmt.Sprintf("the append of %s%s follows one text in one read%s, and a different text in another read%s",
				quote(writes[w].Value), writes[w].cited(), other.op.cited(), r.op.cited()), writes[w]), other, r)
		default:
			link.next, links[w].shownBy = w, r
		}
		link = &links[w]
	}
	if link.firstDone == nil || r.op.Return < link.firstDone.op.Return {
		link.firstDone = r
	}
	if link.lastCalled == nil || r.op.Call > link.lastCalled.op.Call {
		link.lastCalled = r
	}
	return nil
}

// stringExplainFork describes two reads that show different appends after the same write.
func stringExplainFork(r1 *stringRead, w1 *Operation, r2 *stringRead, w2 *Operation) *stringConflict {
	why := fmt.Sprintf("two reads continue the same text differently: one%s with %s, and the other%s with %s",
		r1.op.cited(), quote(w1.Value), r2.op.cited(), quote(w2.Value))
	if w1.Value == w2.Value {
		why = fmt.Sprintf("one read%s and another read%s show %s at the same place, but not from the same append", r1.op.cited(), r2.op.cited(), quote(w1.Value))
	}
	return newStringConflict(violation(why, w1, w2), r1, r2)
}

// newStringConflict adds the reads that a violation depends on to its operations. It skips nil.
func newStringConflict(d decision, reads ...*stringRead) *stringConflict {
	c := &stringConflict{decision: d}
	for _, r := range reads {
		if r != nil && !slices.Contains(c.reads, r) {
			c.reads, c.core = append(c.reads, r), append(c.core, r.op)
		}
	}
	return c
}

// stringMember is an operation of a block, with the read that puts it there. That is the operation
// itself for a read, and nil for a write that no read shows.
type stringMember struct {
	*Operation
	shownBy *stringRead
}

type stringBlock struct {
	// head is the first operation in the order of the block.
	head *Operation
	// firstDone is the member that returned first, and lastCalled the one that was called last.
	firstDone, lastCalled stringMember
	// done is the return of firstDone.
	done int64
}

// newStringBlock follows the links from a write, and checks their order against real time.
func newStringBlock(writes []*Operation, links []stringLink, w int32) (stringBlock, *stringConflict) {
	head := stringMember{writes[w], links[w].shownBy}
	b := stringBlock{head: head.Operation, firstDone: head, lastCalled: head}
	for {
		link := &links[w]
		if first, last := link.firstDone, link.lastCalled; first != nil {
			if conflict := b.add(stringMember{first.op, first}, stringMember{last.op, last}); conflict != nil {
				return b, conflict
			}
		}
		w = link.next
		if w == 0 {
			b.done = b.firstDone.Return
			return b, nil
		}
		next := stringMember{writes[w], links[w].shownBy}
		if conflict := b.add(next, next); conflict != nil {
			return b, conflict
		}
	}
}

// add extends a block by an append, or by the reads of one text, of which early returned first and
// late was called last.
func (b *stringBlock) add(early, late stringMember) *stringConflict {
	if previous := b.lastCalled; early.before(previous.Operation) {
		if early.Action == Append && previous.Action == Put {
			return newStringConflict(violation(fmt.Sprintf("a read%s shows %s, although the append of that value%s had completed before the put of %s%s began",
				early.shownBy.op.cited(), quote(early.Value), early.cited(), quote(previous.Value), previous.cited()), early.Operation, previous.Operation), early.shownBy)
		}
		if early.Action == Append && previous.Action == Append {
			return newStringConflict(appendsReordered(early.Operation, previous.Operation, early.shownBy.op), early.shownBy)
		}
		if previous.Action != Get {
			previous.shownBy = nil // the read early shows this write
		}
		return newStringConflict(readOutOfOrder(early.Operation, previous.Operation), early.shownBy, previous.shownBy)
	}
	if early.Return < b.firstDone.Return {
		b.firstDone = early
	}
	if late.Call > b.lastCalled.Call {
		b.lastCalled = late
	}
	return nil
}

// stringOverlap looks for two blocks of which neither can come first. initial is the write that
// stands for the initial value.
func stringOverlap(initial *Operation, blocks []stringBlock) *stringConflict {
	slices.SortFunc(blocks, func(a, b stringBlock) int { return cmp.Compare(a.done, b.done) })
	// latest has for each prefix of the blocks the block with the last call.
	latest := make([]*stringBlock, len(blocks))
	for i := range blocks {
		b := &blocks[i]
		preceding := sort.Search(i, func(j int) bool { return blocks[j].done >= b.lastCalled.Call })
		if preceding > 0 && b.done < latest[preceding-1].lastCalled.Call {
			return stringExplainOverlap(initial, latest[preceding-1], b)
		}
		latest[i] = b
		if i > 0 && latest[i-1].lastCalled.Call > b.lastCalled.Call {
			latest[i] = latest[i-1]
		}
	}
	return nil
}

// stringExplainOverlap describes two blocks of which neither can come first. A member of the block
// a returned before any member of b, so a has a read that shows a's text after b has taken effect.
func stringExplainOverlap(initial *Operation, a, b *stringBlock) *stringConflict {
	read, after, before, lost := a.lastCalled.shownBy, a.firstDone, a.lastCalled, b.firstDone.Operation
	mention := func(o *Operation) string {
		if o == read.op {
			return "the read"
		}
		return fmt.Sprintf("the %s of %s%s", o.Action, quote(o.Value), o.cited())
	}
	why := fmt.Sprintf("a read%s does not reflect %s, which had taken effect before %s began", read.op.cited(), mention(b.head), mention(before.Operation))
	switch {
	case a.head == initial:
	case after.before(b.head):
		why += fmt.Sprintf(", and which is newer than %s that the read's text starts with", mention(a.head))
	default:
		why = fmt.Sprintf("a read%s shows text that builds on %s, although other operations show that %s had replaced that text",
			read.op.cited(), mention(a.head), mention(b.head))
	}
	core := []*Operation{a.head, after.Operation, before.Operation, b.head, lost, b.lastCalled.Operation}
	core = slices.DeleteFunc(core, func(o *Operation) bool { return o == initial })
	reads := []*stringRead{read}
	for _, m := range []stringMember{after, b.firstDone, b.lastCalled} {
		// The head of a block is a member whatever the reads show.
		if m.Operation != a.head && m.Operation != b.head {
			reads = append(reads, m.shownBy)
		}
	}
	return newStringConflict(violation(why, core...), reads...)
}
