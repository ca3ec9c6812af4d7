package ordered

import (
	"cmp"
	"strings"
)

const left, right = 0, 1

type span struct{ from, to string }

// node is the root of an AVL tree of spans. nil is the empty tree.
type node struct {
	span
	child  [2]*node
	levels int
	// end is the highest end of any span in the tree.
	end string
}

func (n *node) height() int {
	if n == nil {
		return 0
	}
	return n.levels
}

// set adds a span or removes it, and returns the new root.
func (n *node) set(s span, present bool) *node {
	if n == nil {
		if !present {
			return nil
		}
		return &node{span: s, levels: 1, end: s.to}
	}
	switch order := cmp.Or(strings.Compare(s.from, n.from), strings.Compare(s.to, n.to)); {
	case order < 0:
		n.child[left] = n.child[left].set(s, present)
	case order > 0:
		n.child[right] = n.child[right].set(s, present)
	case present:
	case n.child[right] == nil:
		return n.child[left]
	default:
		// The next span takes the place of the removed one.
		next := n.child[right]
		for next.child[left] != nil {
			next = next.child[left]
		}
		n.span = next.span
		n.child[right] = n.child[right].set(next.span, false)
	}
	return n.balance()
}

// balance returns the new root after the height of a subtree has changed by at most one.
func (n *node) balance() *node {
	high, low := left, right
	if n.child[right].height() > n.child[left].height() {
		high, low = right, left
	}
	c := n.child[high]
	if c.height() <= n.child[low].height()+1 {
		return n.update()
	}
	if c.child[low].height() > c.child[high].height() {
		n.child[high] = c.rotate(low)
	}
	return n.rotate(high)
}

// rotate makes the child on one side the root.
func (n *node) rotate(side int) *node {
	root := n.child[side]
	n.child[side] = root.child[1-side]
	root.child[1-side] = n.update()
	return root.update()
}

// update recomputes the fields that depend on the children.
func (n *node) update() *node {
	n.levels = 1 + max(n.child[left].height(), n.child[right].height())
	n.end = n.to
	for i := 0; i < len(n.child) && n.end != ""; i++ {
		if c := n.child[i]; c != nil && below(n.end, c.end) {
			n.end = c.end
		}
	}
	return n
}
