package peer

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/env"
)

// remote is a peer at one address. If the peer's address changes, a new remote replaces it.
type remote struct {
	id env.NodeID
	// address comes from the cluster's membership or, for a temporary peer, from the peer itself.
	address string
	// readdressed is set if address has changed since the transport started, and so is newer than
	// discovered.
	readdressed bool
	// hint is an alternative address from the operator, or "".
	hint string
	// advertised is the address in the peer's most recent Hello.
	advertised atomicString
	// discovered is the peer's address in an earlier run, or the seed address at which it was
	// found.
	discovered atomicString
	// dialed is the address of the most recent control connection.
	dialed atomicString
	// respondedAt is the resolved network address of the most recent control connection on which
	// the peer responded.
	respondedAt atomicString
	// certificateProblem is why the most recent TLS handshake did not authenticate the peer, or "".
	certificateProblem atomicString
	// failures counts the failed attempts to connect or to exchange Hellos.
	failures atomic.Uint32
	links    [env.NumChannels]*link

	// The following flags are guarded by directory.mu.

	// dialing is set once a goroutine maintains the outgoing streams.
	dialing bool
	// temporary is set for a node that is not a member but sends messages to this node. It is
	// forgotten when it has been silent for a while.
	temporary bool
	// removed is set for a temporary peer that used to be a member. It is forgotten as soon as it
	// has no more streams to this node.
	removed bool

	// ctx ends when the remote is forgotten or replaced.
	ctx    context.Context
	cancel context.CancelFunc
}

// link is the sending side of one channel to one peer.
type link struct {
	channel  env.Channel
	queue    *sendQueue
	counters *counters
	// dirty is set while the link is in the outbox. It is owned by the loop.
	dirty bool
}

// isExpectedAt reports whether address is one of those that the cluster's membership, the operator
// or an earlier run gave for the peer.
func (r *remote) isExpectedAt(address string) bool {
	return address != "" && (address == r.address || address == r.hint || address == r.discovered.get())
}

// candidates returns the addresses at which the peer may be, the most likely one first. With
// preferHint, a hint is the only candidate.
func (r *remote) candidates(preferHint bool) []string {
	if preferHint && r.hint != "" && r.hint != r.address {
		return []string{r.hint}
	}
	all := []string{r.address}
	for _, a := range []string{r.advertised.get(), r.hint, r.discovered.get()} {
		if a != "" && !slices.Contains(all, a) && checkAddress(a) == nil {
			all = append(all, a)
		}
	}
	return all
}

// nextAddress returns the address to try now. Each failure moves on to the next candidate.
func (r *remote) nextAddress(preferHint bool) string {
	all := r.candidates(preferHint)
	return all[int(r.failures.Load())%len(all)]
}

// hasUntriedAddress reports whether, after a failure, a candidate remains that has not been tried
// in the current round.
func (r *remote) hasUntriedAddress(preferHint bool) bool {
	return int(r.failures.Load())%len(r.candidates(preferHint)) != 0
}

// lastAddress returns the address at which the peer was last reached.
func (r *remote) lastAddress() string {
	return cmp.Or(r.dialed.get(), r.address)
}

// atomicString is a string that is safe for concurrent use. The zero value is "".
type atomicString struct{ value atomic.Value }

func (s *atomicString) get() string {
	v, _ := s.value.Load().(string)
	return v
}

// set stores v, and reports whether that changed the value.
func (s *atomicString) set(v string) bool {
	old, _ := s.value.Swap(v).(string)
	return old != v
}
