package locks

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Oracle requires that only one client at a time holds a lock, that fencing tokens increase, that
// no client gets a lock out of turn, that nodes report queues correctly, that only the holder
// writes the guarded key, that leases last for their TTL, that a holder notices the loss of its
// key, and that a waiter outlasts outages and misses no release.
const Oracle = "locks"

func (definition) Oracles() []string { return []string{Oracle} }

// checker checks what lock clients do. It identifies them by their index in clients.
type checker struct {
	clients []Client
	// firstClient is the number of clients[0] in the plan.
	firstClient int
	drift       int64
	// tokens holds the token of each lock's last holder.
	tokens map[string]uint64
	// versionBase is below all tokens of a restored cluster.
	versionBase uint64
}

func newChecker(p *plan.Plan) *checker {
	return &checker{clients: Workload.Of(p), firstClient: p.FirstClient(Workload), drift: maxDrift(p), tokens: map[string]uint64{}}
}

// violation describes what a client did wrong. The zero value means nothing.
type violation struct{ aspect, message string }

// acquired requires that the previous holder has released the lock, or lost it by its own clock.
// holders are the other clients that still consider themselves the holder.
func (c *checker) acquired(client int, token uint64, holders []int) violation {
	name := c.clients[client].Name
	last := max(c.tokens[name], c.versionBase)
	c.tokens[name] = max(last, token)
	switch {
	case len(holders) > 0:
		return violation{"two-holders", fmt.Sprintf("it got the lock with token %d, and client %d still holds it", token, c.firstClient+holders[0])}
	case token <= last:
		return violation{"token", fmt.Sprintf("it got the lock with token %d after token %d", token, last)}
	}
	return violation{}
}

// kept requires that a client does not rely on a lease that may have expired. since is the time
// since the client sent its last acknowledged renewal, by its own clock.
func (c *checker) kept(client int, since time.Duration) violation {
	if ttl := c.clients[client].TTL; since >= safeTTL(ttl, c.drift) {
		return violation{"kept-too-long", fmt.Sprintf("it relies on a lease of %v that it renewed %v ago", ttl, since)}
	}
	return violation{}
}

// lost requires that a lease lasted for its TTL, minus the amount by which the clocks may differ,
// either by the client's clock (since) or in true time (trueSince).
func (c *checker) lost(client int, since, trueSince time.Duration) violation {
	ttl := c.clients[client].TTL
	shortest := time.Duration(float64(ttl) / (1 + float64(c.drift)/1e6))
	if since < safeTTL(ttl, c.drift) && trueSince < shortest {
		return violation{"lost-early", fmt.Sprintf("a lease of %v expired %v after it was renewed", ttl, trueSince)}
	}
	return violation{}
}

// unguarded requires that a guarded key is written only by the first client in the lock's queue,
// which writes its token as the value. It compares the states before and after a command, and
// returns what is wrong, or "".
func (c *checker) unguarded(before, after []machine.Pair) string {
	for i := range c.clients {
		name := c.clients[i].Name
		was, _ := firstWith(before, []byte(guardedKey(name)))
		is, _ := firstWith(after, []byte(guardedKey(name)))
		if is.Version == was.Version || is.Version <= c.versionBase {
			continue
		}
		if holder, there := firstWith(after, core.QueueOf(name)); !there || string(is.Value) != fmt.Sprint(holder.Version) {
			return fmt.Sprintf("lock %q guards %q, which was written with token %s, and the token of the holder is %d", name, is.Key, is.Value, holder.Version)
		}
	}
	return ""
}

// firstWith returns the pair with the lowest version among the keys with a prefix.
func firstWith(pairs []machine.Pair, prefix []byte) (first machine.Pair, found bool) {
	for _, p := range pairs {
		if bytes.HasPrefix(p.Key, prefix) && (!found || p.Version < first.Version) {
			first, found = p, true
		}
	}
	return first, found
}
