package rules

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// A node may run maxIdleJobs jobs within idleWindow without making progress: without appending or
// applying an entry, advancing a watch, responding to a client, or sending anything but votes and
// heartbeats.
const (
	maxIdleJobs = 200
	idleWindow  = time.Second
)

// idleJobs is what a node has run since its last progress.
type idleJobs struct {
	since env.Instant
	// before is the number of jobs up to then.
	before uint64
	// progressed is set if the current turn has made progress.
	progressed bool
	logs       map[*replica.Replica]logPosition
	watchSteps uint64
}

type logPosition struct{ last, applied uint64 }

func (c *spinChecker) jobsOf(m *cluster.Member) *idleJobs {
	j := c.jobs[m]
	if j == nil {
		j = &idleJobs{progressed: true, logs: map[*replica.Replica]logPosition{}}
		c.jobs[m] = j
	}
	return j
}

// Sending implements SendHook.
func (c *spinChecker) Sending(m *cluster.Member, _ env.NodeID, channel env.Channel, payload []byte) {
	// The acknowledgement of a part of a Raft snapshot shares the channel of the heartbeats.
	if channel != env.ChannelControl || envelope.KindOf(payload) == envelope.KindTransfer {
		c.jobsOf(m).progressed = true
	}
}

// Responding implements ResponseHook.
func (c *spinChecker) Responding(m *cluster.Member, _ env.NodeID, _ *kvpb.Request, _ *kvpb.Response) {
	c.jobsOf(m).progressed = true
}

func (c *spinChecker) checkJobs(m *cluster.Member) {
	j, now := c.jobsOf(m), c.env.Cluster.World.Now()
	for group := range m.Turned() {
		if rep := m.Replica(group); rep != nil {
			applied, _ := rep.Applied()
			at := logPosition{rep.Raft().LastIndex(), applied}
			j.progressed, j.logs[rep] = j.progressed || at != j.logs[rep], at
		}
	}
	j.progressed, j.watchSteps = j.progressed || m.WatchSteps != j.watchSteps, m.WatchSteps
	var jobs uint64
	for lane := range env.NumLanes {
		jobs += m.Process.LaneStats(lane).Run
	}
	switch {
	case j.progressed || now.Sub(j.since) > idleWindow:
		j.since, j.before, j.progressed = now, jobs, false
	case jobs-j.before > maxIdleJobs:
		c.env.Broken("idle-jobs", 0, m.Number, "the node has run %d jobs in %v without any progress", jobs-j.before, now.Sub(j.since))
	}
}
