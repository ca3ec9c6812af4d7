package sweep

import "slices"

// entry is an open operation: its index, and in the lowest bit a mark that belongs to the model.
type entry int32

func (e entry) op() int32    { return int32(e >> 1) }
func (e entry) marked() bool { return e&1 != 0 }

// state is a point that the search has reached.
type state struct {
	// open holds the operations that may take effect next, in the order of their returns.
	open []entry
	// value is the value of a counter, or the hash of a set.
	value int64
	// next is the first operation that has not been opened.
	next int32
	// version names the rest of the state in the trail.
	version int32
}

// done returns the number of operations that the state has dealt with.
func (s *state) done() int32 { return s.next - int32(len(s.open)) }

func (s *state) hash() uint64 {
	h := uint64(s.value)*0x9e3779b97f4a7c15 + uint64(s.next)
	for _, e := range s.open {
		h = (h + uint64(e)) * 0x9e3779b97f4a7c15
	}
	return mix(h)
}

// mix is the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// change adds delta to one of the counts that a model keeps.
type change struct{ key, delta int32 }

// version is a change to the version parent. The hash covers all changes since version 0.
type version struct {
	change
	parent int32
	hash   uint64
}

// trail is a tree of versions of the counts that are too large to be copied into each state. The
// model holds one version at a time, and the trail takes it to another version by undoing and
// redoing changes. A version has a higher number than its ancestors.
type trail struct {
	model    model
	versions []version
	current  int32
	// walked counts the changes that were visited, so that the search can charge for them.
	walked     int
	redo, undo []change
}

// restart makes the current counts version 0, and forgets all other versions.
func (t *trail) restart() {
	t.versions, t.current = append(t.versions[:0], version{}), 0
}

// record changes a count, and returns the new version.
func (t *trail) record(key, delta int32) int32 {
	hash := t.versions[t.current].hash + uint64(delta)*mix(uint64(key))
	t.versions = append(t.versions, version{change{key, delta}, t.current, hash})
	t.current = int32(len(t.versions) - 1)
	t.model.change(key, delta)
	return t.current
}

// between sets undo and redo to the changes on the way from one version to another.
func (t *trail) between(from, to int32) {
	t.undo, t.redo = t.undo[:0], t.redo[:0]
	for from != to {
		if from > to {
			v := &t.versions[from]
			t.undo, from = append(t.undo, change{v.key, -v.delta}), v.parent
		} else {
			v := &t.versions[to]
			t.redo, to = append(t.redo, v.change), v.parent
		}
	}
	slices.Reverse(t.redo)
	t.walked += len(t.undo) + len(t.redo)
}

// seek takes the model to a version.
func (t *trail) seek(to int32) {
	if to == t.current {
		return
	}
	t.between(t.current, to)
	for _, c := range t.undo {
		t.model.change(c.key, c.delta)
	}
	for _, c := range t.redo {
		t.model.change(c.key, c.delta)
	}
	t.current = to
}

// equal reports whether two versions have the same counts.
func (t *trail) equal(a, b int32) bool {
	if a == b {
		return true
	}
	t.between(a, b)
	t.undo = append(t.undo, t.redo...)
	slices.SortFunc(t.undo, func(a, b change) int { return int(a.key - b.key) })
	sum := int32(0)
	for i, c := range t.undo {
		sum += c.delta
		if sum != 0 && (i+1 == len(t.undo) || t.undo[i+1].key != c.key) {
			return false
		}
	}
	return true
}

// pool holds interchangeable updates with an unknown outcome, in the order of their calls.
type pool struct {
	ops   []int32
	spent int32
}

// available returns an update that has been called and has not been spent, or -1.
func (p *pool) available(s *search) int32 {
	if int(p.spent) < len(p.ops) && p.ops[p.spent] < s.next {
		return p.ops[p.spent]
	}
	return -1
}

// called returns the updates that have been called, including those that have been spent.
func (p *pool) called(s *search) []int32 {
	n, _ := slices.BinarySearch(p.ops, s.next)
	return p.ops[:n]
}
