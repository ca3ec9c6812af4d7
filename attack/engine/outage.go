package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/checker/history"
)

// The pauses between two writes that test whether a key is served again. Each write with an unknown
// outcome makes the check of its key harder, so a longer pause follows it.
const (
	retryPause        = 50 * time.Millisecond
	retryPauseUnknown = time.Second
)

// outage follows the keys that a fault may have made unavailable: those that were in use when it
// began, and those whose writes have since failed or were answered by its nodes. Its fields are
// guarded by traffic.mu.
type outage struct {
	traffic *traffic
	nodes   []uint64
	since   time.Time
	// pending has the time of the last attempt for each key that no other node has served yet.
	pending map[string]time.Time
	served  map[string]bool
	// felt is set once a write has failed, or has been answered by one of the nodes.
	felt bool
	// patience is how long a key stays pending without an attempt, or 0 if the run repeats its write.
	patience time.Duration
	// retrying is set while a client repeats a write, and nextRetry is the time for the next one.
	retrying  bool
	nextRetry time.Time
}

// watch begins to follow the keys after a fault that has isolated some nodes at a time.
func (t *traffic) watch(nodes []uint64, since time.Time, patience time.Duration) nemesis.Outage {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := &outage{traffic: t, nodes: nodes, since: since, pending: map[string]time.Time{}, served: map[string]bool{}, patience: patience}
	for _, key := range t.recent {
		o.pending[key] = since
		o.observe(key, *t.keys[key], true, history.OK)
	}
	t.outages = append(t.outages, o)
	return o
}

func (o *outage) observe(key string, write keyWrites, acknowledged bool, outcome history.Outcome) {
	byIsolatedNode := slices.Contains(o.nodes, write.node)
	switch {
	case !write.sent.After(o.since), o.served[key]:
	case acknowledged && !byIsolatedNode:
		o.served[key] = true
		delete(o.pending, key)
	case !acknowledged && slices.Contains(o.nodes, write.home):
		// A client of an isolated node fails with any key.
	default:
		o.pending[key] = write.sent
		o.felt = o.felt || acknowledged || outcome != history.OK
	}
}

// Unserved implements nemesis.Outage.
func (o *outage) Unserved() (keys []string, over bool) {
	o.traffic.mu.Lock()
	defer o.traffic.mu.Unlock()
	if o.patience > 0 {
		maps.DeleteFunc(o.pending, func(_ string, tried time.Time) bool { return time.Since(tried) > o.patience })
	}
	return slices.Sorted(maps.Keys(o.pending)), len(o.pending) == 0 && len(o.served) > 0
}

// End implements nemesis.Outage.
func (o *outage) End() (felt bool) {
	t := o.traffic
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outages = slices.DeleteFunc(t.outages, func(other *outage) bool { return other == o })
	return o.felt
}

// claimRetry returns a key that a client of the node home should write now, and the function to
// call afterward. That function is nil if there is no such key. A workload soon replaces a key
// whose writes hang, so without these writes nobody would see that key served again.
func (t *traffic) claimRetry(home uint64) (key string, done func(history.Outcome)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, o := range t.outages {
		if len(o.pending) == 0 || o.retrying || time.Now().Before(o.nextRetry) || slices.Contains(o.nodes, home) {
			continue
		}
		o.retrying = true
		keys := slices.Sorted(maps.Keys(o.pending))
		return slices.MinFunc(keys, func(a, b string) int { return o.pending[a].Compare(o.pending[b]) }), o.endRetry
	}
	return "", nil
}

func (o *outage) endRetry(outcome history.Outcome) {
	o.traffic.mu.Lock()
	defer o.traffic.mu.Unlock()
	o.retrying = false
	switch outcome {
	case history.Unknown:
		o.nextRetry = time.Now().Add(retryPauseUnknown)
	case history.Failed:
		o.nextRetry = time.Now().Add(retryPause)
	}
}
