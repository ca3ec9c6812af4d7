package linear

import "math/bits"

// move is the effect of an operation, ignoring versions: need is the value that it requires, and
// set is the value that it leaves.
type move struct{ need, set int32 }

const (
	anything   int32 = -1 // as need: any value, or absence
	something  int32 = -2 // as need: any value, but not absence
	impossible int32 = -3 // as need
	unchanged  int32 = -1 // as set
)

func (m move) from(state int32) (after int32, ok bool) {
	if m.need >= 0 && m.need != state || m.need == something && state == 0 || m.need == impossible {
		return state, false
	}
	if m.set == unchanged {
		return state, true
	}
	return m.set, true
}

// slots is a set of pending operations.
type slots [2]uint64

const maxSlots = 128

func (s slots) has(i int) bool      { return s[i>>6]>>(i&63)&1 == 1 }
func (s slots) with(i int) slots    { s[i>>6] |= 1 << (i & 63); return s }
func (s slots) without(i int) slots { s[i>>6] &^= 1 << (i & 63); return s }
func (s slots) union(t slots) slots { return slots{s[0] | t[0], s[1] | t[1]} }
func (s slots) minus(t slots) slots { return slots{s[0] &^ t[0], s[1] &^ t[1]} }

// first returns the lowest member, or maxSlots.
func (s slots) first() int {
	if s[0] != 0 {
		return bits.TrailingZeros64(s[0])
	}
	return 64 + bits.TrailingZeros64(s[1])
}

// point is a possible state of the register and of the pending operations.
type point struct {
	state int32
	// The operations in done have taken effect. Those in optional may have taken effect unseen, or
	// may still do so.
	done, optional slots
}

// possibility is a point, together with the number of operations of unknown outcome, by kind of
// move, that were used to reach it.
type possibility struct {
	point
	used []uint32
}

// possibilities is a set of possibilities, in the order in which they were found (LIN-4).
type possibilities struct {
	list []possibility
	at   map[point][]int32
	// dropped: some possibilities were left out. The others still prove a linear order, but having
	// none left proves nothing.
	dropped bool
}

// maxWays bounds the possibilities for one point.
const maxWays = 8

func (p *possibilities) clear() {
	p.list = p.list[:0]
	if p.at == nil || len(p.at) > 1<<12 {
		p.at = make(map[point][]int32)
	}
	clear(p.at)
}

// add adds a possibility and reports whether it is new.
func (p *possibilities) add(x possibility) bool {
	ways := p.at[x.point]
	worst, most := 0, -1
	for i, at := range ways {
		if covers(p.list[at].used, x.used) {
			return false
		}
		if n := total(p.list[at].used); n > most {
			worst, most = i, n
		}
	}
	if len(ways) == maxWays {
		p.dropped = true
		if total(x.used) >= most {
			return false
		}
		p.list[ways[worst]].used = x.used
		return true
	}
	p.at[x.point] = append(ways, int32(len(p.list)))
	p.list = append(p.list, x)
	return true
}

// covers reports whether used needs no more operations of any kind than other does.
func covers(used, other []uint32) bool {
	for i, n := range used {
		if n > 0 && (i >= len(other) || n > other[i]) {
			return false
		}
	}
	return true
}

func total(used []uint32) (sum int) {
	for _, n := range used {
		sum += int(n)
	}
	return sum
}
