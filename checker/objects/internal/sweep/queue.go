package sweep

// choice holds the moves from a node that have not been tried. The score belongs to the first move.
type choice struct {
	score, node int32
	moves       span
}

// better prefers the higher score, and then the newer node.
func (c choice) better(other choice) bool {
	return c.score > other.score || c.score == other.score && c.node > other.node
}

// queue is a binary heap with the best choice on top.
type queue []choice

func (q *queue) push(c choice) {
	*q = append(*q, c)
	h := *q
	at := len(h) - 1
	for ; at > 0 && c.better(h[(at-1)/2]); at = (at - 1) / 2 {
		h[at] = h[(at-1)/2]
	}
	h[at] = c
}

func (q *queue) pop() choice {
	h := *q
	top, last := h[0], h[len(h)-1]
	*q = h[:len(h)-1]
	at := 0
	for child := 1; child < len(h)-1; child = 2*at + 1 {
		if child+1 < len(h)-1 && h[child+1].better(h[child]) {
			child++
		}
		if !h[child].better(last) {
			break
		}
		h[at], at = h[child], child
	}
	h[at] = last
	return top
}
