package clients

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
)

// holding is one acquisition of a lock, with the Go client or through Store.
type holding struct {
	*actor
	name  string
	token uint64
	guard client.Item
	// certain reports whether the holder can rely on having had the lock ever since it got it.
	certain func() bool
}

func (a *actor) holdingOf(name string, lock *client.Lock) *holding {
	return &holding{a, name, lock.Token(), lock.Guard(), func() bool { return lock.Err() == nil }}
}

// holders has the acquisitions of all locks of a run.
type holders struct {
	mu sync.Mutex
	// current has those that their clients have not begun to release.
	current map[*holding]bool
	// newest has the one with the highest token for each lock.
	newest map[string]*holding
}

func (h *holding) wrong(aspect, format string, args ...any) {
	h.run.violate(locks.Oracle, aspect, "client %d, lock %q, token %d: %s", h.number, h.name, h.token, fmt.Sprintf(format, args...))
}

// acquired requires that no other client holds the lock, and that the token has grown. If this
// holder is certain last, it had the lock while the others were examined. It returns an earlier
// holder, or nil.
func (h *holding) acquired() (former *holding) {
	h.run.count("locks taken", 1)
	all := &h.run.holders
	all.mu.Lock()
	defer all.mu.Unlock()
	for other := range all.current {
		if other.name == h.name && other.certain() && h.certain() {
			h.wrong("two-holders", "it got the lock, and client %d still holds it with token %d", other.number, other.token)
		}
	}
	all.current[h] = true
	last := h.run.versionBase
	former = all.newest[h.name]
	if former != nil {
		last = max(last, former.token)
	}
	if h.token > last {
		all.newest[h.name] = h
		return former
	}
	if h.certain() {
		h.wrong("token", "it got the lock after token %d", last)
	}
	return nil
}

// releasing must be called before anything is sent that may release the lock.
func (h *holding) releasing() {
	all := &h.run.holders
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.current, h)
}

// guardedWrite returns a batch that replaces the token in the lock's guarded key under its guard.
func (h *holding) guardedWrite() client.Op {
	key, token := []byte("guarded/{"+h.name+"}"), strconv.AppendUint(nil, h.token, 10)
	return client.Op{Kind: client.KindBatch, Items: []client.Item{{Kind: client.KindGet, Key: key}, h.guard, {Kind: client.KindPut, Key: key, Value: token}}}
}

// wrote checks a guardedWrite that has succeeded. The previous token must not be higher.
func (h *holding) wrote(previous []byte) {
	h.run.count("guarded writes", 1)
	if token, _ := strconv.ParseUint(string(previous), 10, 64); token > h.token {
		h.wrong("unguarded-write", "it wrote after a write with token %d", token)
	}
}

// guardHolds tests a guard on any front end. It returns false if the call fails.
func (a *actor) guardHolds(s *rand.Rand, guard client.Item) (bool, error) {
	got := a.do(s, client.Op{Kind: client.KindBatch, Items: []client.Item{guard}})
	return got.outcome == history.OK && !got.ConditionFailed, got.err
}
