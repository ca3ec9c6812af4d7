package service

// standardHeap is the heap from which all budgets have their standard sizes.
const standardHeap = 2 << 30

// Heap is the number of bytes that a node may use besides its storage engine. Its budgets follow
// that. The zero value means that there is plenty.
type Heap int64

// Scale returns the size of a budget in proportion to the heap, up to its standard size.
func (h Heap) Scale(standard int) int {
	if h == 0 || h >= standardHeap {
		return standard
	}
	return int(int64(standard) * int64(h) / standardHeap)
}

// Divide returns the limit of a front end's Budget, given its standard limit and the sum of those
// of the node's front ends. Together they get at most three quarters of the heap. The rest is for
// responses that overshoot a limit, for the node itself, and for garbage.
func (h Heap) Divide(standard, sum int64) int64 {
	room := int64(h) / 4 * 3
	if h == 0 || room >= sum {
		return standard
	}
	// With less, a front end could not serve its largest requests and results.
	const least = 64 << 20
	return max(standard*room/sum, least)
}
