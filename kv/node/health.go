package node

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// stallTimeouts is the number of election timeouts after which a job that has not finished makes
// the node stalled.
const stallTimeouts = 10

// checkHealthEvery is the least time between two judgments of a healthy node, which spares most
// turns their cost.
const checkHealthEvery = 20 * time.Millisecond

// healthCheck carries measurements and probes to the node's health.Monitor, and its judgment to all
// groups (NODE-38).
type healthCheck struct {
	id        env.NodeID
	monitor   *health.Monitor
	host      env.Transport
	groups    *groups
	commit    *groupCommit
	applies   *applyLanes
	isRemoved func(env.NodeID) bool
	// congested reports whether requests wait for their turn.
	congested func() bool
	// maxGap is the longest time between two turns of a node that has work and is not paused.
	maxGap    time.Duration
	nextCheck env.Instant
	// replayed is set once no replica is replaying its log any more.
	replayed bool
}

// turn updates the judgment, sends the probes that are due, and returns when the next ones are.
func (h *healthCheck) turn(now env.Instant) env.Instant {
	if now < h.nextCheck {
		return env.Never
	}
	m := h.monitor
	stalled := m.Stalled()
	m.Update(now, h.applies.stuckFor(now, h.maxGap))
	if m.Stalled() != stalled {
		h.touchAll()
	}
	if !h.replayed {
		h.replayed = !h.anyReplaying(now)
		m.SetReplaying(!h.replayed)
	}
	if min(m.DiskProbeAt(), m.ProbeAt(), m.TestAt()) == env.Never {
		h.nextCheck = now.Add(checkHealthEvery)
		return env.Never
	}
	if h.congested() {
		m.Congested()
	}
	if now >= m.ProbeAt() {
		h.probePeers()
	}
	if now >= m.TestAt() {
		h.testLinks()
	}
	next := min(m.ProbeAt(), m.TestAt())
	if now >= m.DiskProbeAt() {
		h.commit.probe()
		return next
	}
	return min(m.DiskProbeAt(), next)
}

func (h *healthCheck) anyReplaying(now env.Instant) (replaying bool) {
	for r := range h.groups.All() {
		replaying = r.Replaying(now) || replaying
	}
	return replaying
}

// touchAll gives every replica a turn, so that the idle ones act on the judgment too.
func (h *healthCheck) touchAll() {
	for r := range h.groups.All() {
		h.groups.Use(r)
	}
}

// peers returns the nodes that share a group with this one.
func (h *healthCheck) peers() (all []env.NodeID) {
	for r := range h.groups.All() {
		for _, member := range r.Raft().Configuration().Members {
			if id := env.NodeID(member.Node()); id != h.id && !slices.Contains(all, id) && !h.isRemoved(id) {
				all = append(all, id)
			}
		}
	}
	return all
}

// probePeers sends a probe to each peer.
func (h *healthCheck) probePeers() {
	probe, peers := h.monitor.NextProbe(), h.peers()
	for _, to := range peers {
		h.send(to, probe)
	}
	if h.monitor.Impaired() || slices.ContainsFunc(peers, h.monitor.MuchFaster) {
		h.touchAll()
	}
}

// testLinks sends both link tests to each peer. The large one must not wait behind log entries,
// which may merely be slow, or block heartbeats if it is lost.
func (h *healthCheck) testLinks() {
	for _, to := range h.peers() {
		h.host.Send(to, env.ChannelSnapshot, envelope.AppendLinkTest(nil, health.LinkTest{Large: true}))
		h.host.Send(to, env.ChannelControl, envelope.AppendLinkTest(nil, health.LinkTest{}))
	}
	h.monitor.TestsSent()
}

func (h *healthCheck) receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil {
		return false
	}
	switch {
	case m.Kind == envelope.KindSyncTime:
		h.monitor.ReceiveSyncTime(from, m.SyncTime)
	case m.Kind == envelope.KindProbe:
		if response := h.monitor.Receive(now, from, m.Probe); !m.Probe.Response {
			h.send(from, response)
		}
	case m.LinkTest.Response:
		h.monitor.ReceiveTest(now, from, m.LinkTest.Large)
	default:
		m.LinkTest.Response = true
		h.host.Send(from, env.ChannelControl, envelope.AppendLinkTest(nil, m.LinkTest))
	}
	return true
}

func (h *healthCheck) send(to env.NodeID, probe health.Probe) {
	h.host.Send(to, env.ChannelControl, envelope.AppendProbe(nil, probe))
	h.host.Send(to, env.ChannelControl, envelope.AppendSyncTime(nil, h.monitor.Sync.Value()))
}

// fixedDelay returns the part of the latency of a replica's requests that their number does not
// change (FLOW-3).
func (h *healthCheck) fixedDelay(r *replica.Replica) time.Duration {
	return h.monitor.QuorumSyncTime(r.Membership().VoterNodes) + r.Raft().RoundTrip() + h.applies.fixedDelay()
}
