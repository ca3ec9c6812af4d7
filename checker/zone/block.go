package zone

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// block is a sequence of clusters that no other change can come between: a write, the chain of
// compare-and-sets that replaced it, and the responses that show their values. A delete of known
// version is a block too.
type block struct {
	// first is the block's first item.
	first int32
	// late is the item that was called last, and early is the item that returned first. A block
	// precedes another block if its early item returned before the other's late item was called.
	// After sortVersions, late may belong to a block with a lower version, and early to a block
	// with a higher version.
	late, early int32
	call, ret   int64 // the call of late and the return of early
	// The own fields hold call, ret, late and early as they were before sortVersions.
	ownCall, ownRet   int64
	ownLate, ownEarly int32
	// version is the block's lowest known version, or 0 if none is known.
	version uint64
	// base and top are the versions of its first and last cluster, 0 if not known.
	base, top uint64
	// moment is the block's preferred position in time; after breaks ties.
	moment int64
	after  bool
}

func (b *block) forward() bool { return b.ret < b.call }

func newBlock(first int32) block {
	return block{first: first, late: none, early: none, call: math.MinInt64, ret: math.MaxInt64}
}

func (b *block) add(i int32, it *item) {
	if it.op.Call > b.call {
		b.call, b.late = it.op.Call, i
	}
	if it.ret < b.ret {
		b.ret, b.early = it.ret, i
	}
}

func (b *block) close() {
	b.ownCall, b.ownRet, b.ownLate, b.ownEarly = b.call, b.ret, b.late, b.early
}

// measure forms the blocks and checks each one separately, since the order within a block is
// known.
func (r *register) measure() *Result {
	members := 0
	for i := range r.clusters {
		c := &r.clusters[i]
		if !r.items[c.writer].effective {
			continue
		}
		members++
		if c.follows != none {
			continue
		}
		b := newBlock(c.writer)
		for at := int32(i); at != none; at = r.clusters[at].next {
			members--
			r.clusters[at].block = int32(len(r.blocks))
			if j := r.join(&b, at); j != nil {
				return j
			}
		}
		b.close()
		r.blocks = append(r.blocks, b)
	}
	if members > 0 {
		return r.rejectCycle()
	}
	for i := range r.items {
		if it := &r.items[i]; it.role == deletes && it.version != 0 {
			b := newBlock(int32(i))
			b.add(int32(i), it)
			b.version, b.base, b.top = it.version, it.version, it.version
			b.close()
			r.blocks = append(r.blocks, b)
		}
	}
	return nil
}

// join adds a cluster to its block.
func (r *register) join(b *block, at int32) *Result {
	c := &r.clusters[at]
	w := &r.items[c.writer]
	late, call := b.late, b.call
	if w.ret < call {
		return r.reject(RuleBlock, "it returned before an operation was called that comes before it in its chain of compare-and-sets", late, c.writer)
	}
	b.add(c.writer, w)
	for _, reader := range c.readers {
		it := &r.items[reader]
		if it.ret < call {
			return r.reject(RuleBlock, "it returned before an operation was called that comes before the write that it saw in a chain of compare-and-sets", late, reader)
		}
		b.add(reader, it)
	}
	if b.version == 0 {
		b.version = c.version
	}
	if c.follows == none {
		b.base = c.version
		if c.blind && c.version == 0 {
			b.version = w.op.ExpectVersion + 1 // at least
		}
	}
	b.top = c.version
	if c.follows == none || c.version == 0 {
		return nil
	}
	if before := &r.clusters[c.follows]; before.version >= c.version {
		return r.reject(RuleVersionGap, "a compare-and-set has no higher version than what it replaced", before.reporter, c.reporter)
	}
	return nil
}

func (r *register) rejectCycle() *Result {
	for i := range r.clusters {
		c := &r.clusters[i]
		if !r.items[c.writer].effective || c.block != none {
			continue
		}
		// Each write replaces at most one write and is replaced by at most one, so a cluster that
		// is in no block lies on a cycle.
		return r.reject(RuleCycle, "compare-and-sets replaced each other's values in a cycle", r.cycle(int32(i))...)
	}
	return nil
}

func (r *register) cycle(at int32) []int32 {
	var items []int32
	for start := at; ; {
		items = append(items, r.clusters[at].writer)
		at = r.clusters[at].follows
		if at == start || at == none {
			return items
		}
	}
}

// sortVersions sorts the changes of known version, and narrows the blocks' zones accordingly: a
// block counts as called no earlier than the blocks with lower versions, and as returning no later
// than the blocks with higher versions.
func (r *register) sortVersions() *Result {
	for i := range r.items {
		it := &r.items[i]
		if it.role == writes && it.effective {
			it.version = r.clusters[it.cluster].version
		}
		if it.role <= deletes && it.version != 0 && it.effective {
			r.versions = append(r.versions, int32(i))
		}
	}
	slices.SortFunc(r.versions, func(a, b int32) int { return cmp.Compare(r.items[a].version, r.items[b].version) })
	line, j := r.lineUp()
	if j != nil {
		return j
	}
	for i := 1; i < len(line); i++ {
		b, before := &r.blocks[line[i]], &r.blocks[line[i-1]]
		if before.call > b.call {
			b.call, b.late = before.call, before.late
		}
	}
	for i := len(line) - 2; i >= 0; i-- {
		b, next := &r.blocks[line[i]], &r.blocks[line[i+1]]
		if next.ret < b.ret {
			b.ret, b.early = next.ret, next.early
		}
	}
	return nil
}

// lineUp returns the blocks of known version in version order.
func (r *register) lineUp() (line []int32, j *Result) {
	// If only the expected version of a compare-and-set is known, it is placed directly after that
	// version.
	type place struct {
		version uint64
		after   bool
		item    int32
	}
	places := make([]place, 0, len(r.versions))
	for _, v := range r.versions {
		places = append(places, place{version: r.items[v].version, item: v})
	}
	for i := range r.clusters {
		if c := &r.clusters[i]; c.blind && c.block != none {
			places = append(places, place{version: r.items[c.writer].op.ExpectVersion, after: true, item: c.writer})
		}
	}
	slices.SortStableFunc(places, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.version, b.version), compareBool(a.after, b.after), cmp.Compare(a.item, b.item))
	})
	owner := r.owners()
	open := make([]bool, len(r.blocks))
	for i, p := range places {
		if i > 0 && p.after && places[i-1].after && p.version == places[i-1].version {
			return nil, r.reject(RuleSuccessors, "two compare-and-sets replaced the same version", places[i-1].item, p.item)
		}
		b := owner(p.item)
		if len(line) > 0 && line[len(line)-1] == b {
			continue
		}
		if open[b] {
			return nil, r.reject(RuleVersionGap, "its version lies between those of a write and of the compare-and-set that replaced it", p.item, places[i-1].item)
		}
		open[b] = true
		line = append(line, b)
	}
	return line, nil
}

// owners returns a function that maps an item of known version to its block.
func (r *register) owners() func(int32) int32 {
	deletion := make(map[int32]int32)
	for i := range r.blocks {
		if first := r.blocks[i].first; r.items[first].role == deletes {
			deletion[first] = int32(i)
		}
	}
	return func(it int32) int32 {
		if c := r.items[it].cluster; c != none {
			return r.clusters[c].block
		}
		return deletion[it]
	}
}

// compareZones looks for two blocks that must each precede the other, and sets each block's
// moment. Forward zones must not overlap. A block with a backward zone can be placed at any point
// of its zone that lies outside all forward zones (Gibbons and Korach 1997, §4.1).
func (r *register) compareZones() *Result {
	var zones []int32
	for i := range r.blocks {
		if r.blocks[i].forward() {
			zones = append(zones, int32(i))
		}
	}
	slices.SortFunc(zones, func(a, b int32) int { return cmp.Compare(r.blocks[a].ret, r.blocks[b].ret) })
	for i := 1; i < len(zones); i++ {
		if a, b := &r.blocks[zones[i-1]], &r.blocks[zones[i]]; b.ret < a.call {
			return r.rejectPair(a, b)
		}
	}
	for i := range r.blocks {
		b := &r.blocks[i]
		b.moment = b.call
		if b.forward() {
			continue
		}
		b.after = true
		at, _ := slices.BinarySearchFunc(zones, b.call, func(z int32, call int64) int { return cmp.Compare(r.blocks[z].ret, call) })
		if at == 0 {
			continue
		}
		z := &r.blocks[zones[at-1]]
		if b.ret < z.call {
			return r.rejectPair(z, b)
		}
		b.moment = max(b.moment, z.call)
	}
	return nil
}

func (r *register) rejectPair(a, b *block) *Result {
	return r.reject(RuleZones, "two writes, each with the reads that saw it, must each come before the other one", a.late, a.early, b.late, b.early)
}

// compareAbsence checks each delete and each response that shows the key absent. Neither can lie
// within the forward zone of a block, a delete cannot find the key before the first write, and
// after a write the key cannot be absent unless a delete has been called.
func (r *register) compareAbsence() *Result {
	var zones []int32
	firstWrite := none
	firstDeletion := history.Never
	lost := none // the write that returned first
	for i := range r.items {
		it := &r.items[i]
		switch {
		case it.role == deletes:
			firstDeletion = min(firstDeletion, it.op.Call)
		case it.role == writes && firstWrite == none:
			firstWrite = int32(i) // items are in the order of calls
		}
		if it.role == writes && !it.open && (lost == none || it.ret < r.items[lost].ret) {
			lost = int32(i)
		}
	}
	for i := range r.blocks {
		if b := &r.blocks[i]; b.ownRet < b.ownCall {
			zones = append(zones, int32(i))
		}
	}
	slices.SortFunc(zones, func(a, b int32) int { return cmp.Compare(r.blocks[a].ownRet, r.blocks[b].ownRet) })
	for i := range r.items {
		it := &r.items[i]
		if it.open || it.role != misses && it.role != deletes {
			continue
		}
		if it.role == deletes && (firstWrite == none || it.ret < r.items[firstWrite].op.Call) {
			return r.reject(RuleEmpty, "it deleted the key before anything was written", int32(i))
		}
		if it.role == misses && lost != none && r.items[lost].ret < it.op.Call && it.ret < firstDeletion {
			return r.reject(RuleNoErasure, "the key was absent after a write, and no delete had been called", lost, int32(i))
		}
		at, _ := slices.BinarySearchFunc(zones, it.op.Call, func(z int32, call int64) int { return cmp.Compare(r.blocks[z].ownRet, call) })
		if at == 0 {
			continue
		}
		if z := &r.blocks[zones[at-1]]; it.ret < z.ownCall {
			return r.reject(RuleAbsence, "the key was absent or became absent while a value must have been there all the time", z.ownEarly, int32(i), z.ownLate)
		}
	}
	return nil
}
