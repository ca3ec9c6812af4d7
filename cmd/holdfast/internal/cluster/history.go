package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// historyLength is how long a History keeps a sample.
const historyLength = time.Hour

// History keeps the samples that nodes have reported, because a node loses its own when it stops.
// The zero value is empty. It is not safe for concurrent use.
type History struct {
	nodes map[uint64]*nodeHistory
}

// nodeHistory holds a node's samples, whose ages are relative to at.
type nodeHistory struct {
	recent *kvpb.RecentResponse
	at     time.Time
}

// merge takes a node's response, which is nil if there is none, and returns all samples that are
// known of the node, or nil. It takes ownership of the response.
func (h *History) merge(node uint64, fresh *kvpb.RecentResponse, now time.Time) *kvpb.RecentResponse {
	now = now.Round(0) // the monotonic clock stops while the machine is suspended
	old := h.nodes[node]
	if old != nil {
		old.advance(now)
	}
	switch {
	case fresh == nil && old == nil:
		return nil
	case fresh == nil:
		return old.recent
	case old != nil && slices.Equal(old.recent.LatencyBounds, fresh.LatencyBounds) && slices.Equal(old.recent.CommitBounds, fresh.CommitBounds):
		fresh.Samples = slices.Concat(before(old.recent.Samples, fresh.Samples), fresh.Samples)
	}
	if h.nodes == nil {
		h.nodes = map[uint64]*nodeHistory{}
	}
	h.nodes[node] = &nodeHistory{fresh, now}
	return fresh
}

// before returns the old samples that precede the fresh ones. Ages vary with the delay of a
// response, so the boundary is the middle of the first fresh sample.
func before(old, fresh []*kvpb.Sample) []*kvpb.Sample {
	if len(fresh) == 0 {
		return old
	}
	return slices.DeleteFunc(old, func(s *kvpb.Sample) bool { return s.AgeMs < fresh[0].AgeMs+fresh[0].LengthMs/2 })
}

// advance makes the ages relative to now, and drops the samples that are too old.
func (n *nodeHistory) advance(now time.Time) {
	passed := max(now.Sub(n.at), 0).Truncate(time.Millisecond)
	n.at = n.at.Add(passed)
	for _, s := range n.recent.Samples {
		s.AgeMs += uint64(passed.Milliseconds())
	}
	n.recent.Samples = slices.DeleteFunc(n.recent.Samples, func(s *kvpb.Sample) bool { return s.AgeMs > uint64(historyLength.Milliseconds()) })
}

// keepOnly forgets the nodes that have left the cluster.
func (h *History) keepOnly(nodes []NodeLoad) {
	maps.DeleteFunc(h.nodes, func(id uint64, _ *nodeHistory) bool {
		return !slices.ContainsFunc(nodes, func(n NodeLoad) bool { return n.Node == id })
	})
}
