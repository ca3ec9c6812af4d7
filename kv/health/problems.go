package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// These are the values of kvpb.NodeProblem.State.
const (
	Stalled       = "stalled"
	Slow          = "slow"
	Overloaded    = "overloaded"
	Full          = "full"
	Damaged       = "damaged"
	Misconfigured = "misconfigured"
)

// Kind is a state together with its cause.
type Kind struct{ State, Cause string }

// These are the kinds of problems.
var (
	DiskDamaged      = Kind{Damaged, "disk"}
	DiskStalled      = Kind{Stalled, "disk"}
	EngineStalled    = Kind{Stalled, "engine"}
	NetworkStalled   = Kind{Stalled, "network"}
	BadCertificate   = Kind{Misconfigured, "certificate"}
	DiskFull         = Kind{Full, "disk"}
	DiskSlow         = Kind{Slow, "disk"}
	NetworkSlow      = Kind{Slow, "network"}
	TooManyWrites    = Kind{Overloaded, "writes"}
	TooManyReads     = Kind{Overloaded, "reads"}
	TooManyRequests  = Kind{Overloaded, "requests"}
	TooManyResponses = Kind{Overloaded, "network"}

	// Kinds lists them all.
	Kinds = []Kind{
		DiskDamaged, DiskStalled, EngineStalled, NetworkStalled, BadCertificate, DiskFull, DiskSlow, NetworkSlow,
		TooManyWrites, TooManyReads, TooManyRequests, TooManyResponses,
	}
)

// Problem returns a problem of this kind with a formatted message.
func (k Kind) Problem(format string, args ...any) *kvpb.NodeProblem {
	return &kvpb.NodeProblem{State: k.State, Cause: k.Cause, Message: fmt.Sprintf(format, args...)}
}

// Find returns the problem of this kind, or nil.
func (k Kind) Find(problems []*kvpb.NodeProblem) *kvpb.NodeProblem {
	for _, p := range problems {
		if p.State == k.State && p.Cause == k.Cause {
			return p
		}
	}
	return nil
}

// Problems describes why the node is stalled, full or slow. If its peers are no faster, as on links
// between regions, that is only reported once it approaches the election timeout.
func (m *Monitor) Problems(electionTimeout time.Duration) (problems []*kvpb.NodeProblem) {
	slowWrite := max(SlowWrite, electionTimeout/2)
	slowRoundTrip := max(SlowRoundTrip, electionTimeout)
	if slices.ContainsFunc(m.known, func(p peer) bool { return m.MuchFaster(p.id) }) {
		slowWrite = SlowWrite
		slowRoundTrip = SlowRoundTrip
	}
	if m.engineWait > m.stallAfter {
		problems = append(problems, EngineStalled.Problem("the storage engine has finished no read or write for %v", m.engineWait.Round(time.Millisecond)))
	}
	if m.lossy {
		problems = append(problems, NetworkStalled.Problem("its large messages do not reach nodes %v, although small ones do: check the MTU of the path", m.lossyPeers()))
	}
	latency := m.writeLatency.Round(time.Millisecond)
	if m.Space.Own() != NoShortage {
		problems = append(problems, m.Space.problem())
	}
	switch {
	case m.writeLatency > m.stallAfter:
		problems = append(problems, DiskStalled.Problem("a sync of the disk has taken %v", latency))
	case m.slow && min(m.lastWrite, m.previousWrite) >= slowWrite:
		problems = append(problems, DiskSlow.Problem("syncs of the disk take %v", latency))
	}
	if m.slow && m.roundTrip >= slowRoundTrip {
		problems = append(problems, NetworkSlow.Problem("round trips to the other nodes take %v", m.roundTrip.Round(time.Millisecond)))
	}
	return problems
}
