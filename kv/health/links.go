package health

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// A leader that has completed no write for TestLinksAfter tests its links, and from StuckAfter on
	// its partition counts as unavailable (HEALTH-9).
	TestLinksAfter = time.Second
	StuckAfter     = 3 * time.Second
	// LargeTestBytes is more than fits into a jumbo frame, and little enough for the slowest link.
	LargeTestBytes = 10 << 10

	testInterval = 500 * time.Millisecond
	// A link loses large messages if lostAfter small tests in a row have overtaken the large ones.
	lostAfter = 4
)

// LinkTest is a message that tests whether a link carries large messages. A node sends a small and
// a large one together, and the peer responds to each with a small one. Heartbeats cannot show a
// path that drops only full-size packets, as one with a wrong MTU does.
type LinkTest struct{ Large, Response bool }

// links is what a Monitor has learned from link tests.
type links struct {
	tested []testedLink
	// Tests are sent from nextTest on, until testUntil and while lossy is set.
	nextTest, testUntil env.Instant
	// lossy is set while most peers that respond do not get large messages.
	lossy bool
}

type testedLink struct {
	peer  env.NodeID
	heard env.Instant
	// overtaken counts the responses to small tests since the last response to a large one.
	overtaken int
}

// TestLinks makes the node test its links, because a leader is waiting for a commit.
func (m *Monitor) TestLinks() {
	if m.TestAt() == env.Never {
		m.tested = nil // Earlier results are outdated.
	}
	m.testUntil = m.now.Add(2 * testInterval)
}

// TestAt returns when the next tests are due, or env.Never.
func (m *Monitor) TestAt() env.Instant {
	if m.now >= m.testUntil && !m.lossy {
		return env.Never
	}
	return m.nextTest
}

// TestsSent records that both tests have been sent to all peers.
func (m *Monitor) TestsSent() { m.nextTest = m.now.Add(testInterval) }

// ReceiveTest handles a peer's response to a test. Older versions respond to neither test, so they
// are no evidence.
func (m *Monitor) ReceiveTest(now env.Instant, from env.NodeID, large bool) {
	m.tested = slices.DeleteFunc(m.tested, func(l testedLink) bool { return l.peer != from && now.Sub(l.heard) >= freshFor })
	i := slices.IndexFunc(m.tested, func(l testedLink) bool { return l.peer == from })
	if i < 0 {
		i, m.tested = len(m.tested), append(m.tested, testedLink{peer: from})
	}
	link := &m.tested[i]
	link.heard = now
	link.overtaken++
	if large {
		link.overtaken = 0
	}
	// If only a few links lose messages, the fault is probably at their other ends.
	m.lossy = len(m.lossyPeers()) > len(m.tested)/2
}

func (m *Monitor) lossyPeers() (peers []env.NodeID) {
	for _, l := range m.tested {
		if l.overtaken > lostAfter {
			peers = append(peers, l.peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// LosesLargeMessages reports whether the node's links are known to do so.
func (m *Monitor) LosesLargeMessages() bool { return m.lossy }
