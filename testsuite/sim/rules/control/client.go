package control

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// defaultBackoffMax is the documented default of core.Config.RetryBackoffMax.
const defaultBackoffMax = 250 * time.Millisecond

// Client checks the requests of one client's core against the responses that it has received. The
// client's shell calls it. A nil Client checks nothing.
type Client struct {
	core   *core.Core
	cfg    *core.Config
	report func(*verdict.Violation)

	// cluster is the ID in the routing tables that the client has received, or 0. version is the
	// version of the table in use.
	cluster, version uint64
	// tableRequest is the ID of the latest request for the table until that is answered, and
	// requestedAt is when it was sent.
	tableRequest uint64
	requestedAt  env.Instant
	// owed is the version of a newer table that the client must request in this turn, or 0.
	owed uint64
	// acked is the highest acknowledged sequence number of each session.
	acked map[session]uint64
	// turns counts the calls of Sending.
	turns int
}

// invariantsEvery is the number of turns between two checks of the core's own invariants, which
// take time linear in its open operations.
const invariantsEvery = 16

type session struct{ partition, id uint64 }

// NewClient returns the checker of a core that was created with cfg.
func NewClient(c *core.Core, cfg *core.Config, report func(*verdict.Violation)) *Client {
	return &Client{core: c, cfg: cfg, report: report, acked: map[session]uint64{}}
}

func (c *Client) broken(rule, format string, args ...any) {
	c.report(verdict.Violationf(rules.Oracle, rule, "a client "+format, args...))
}

// Received is called after the core has handled a response. If that mentions a newer table, the
// core must request the table at once or set a timer for it (CORE-12).
func (c *Client) Received(now env.Instant, resp *kvpb.Response) {
	if c == nil || !c.cfg.Sharded {
		return
	}
	if version := c.core.TableVersion(); version < c.version {
		c.broken("client-table-goes-back", "had routing table %d, and now uses table %d", c.version, version)
	}
	c.version = c.core.TableVersion()
	if resp.Table != nil {
		c.cluster, c.owed = cmp.Or(c.cluster, resp.Table.ClusterId), 0
		if resp.Id == c.tableRequest {
			c.tableRequest = 0
		}
		return
	}
	if c.version == 0 || resp.TableVersion <= c.version || c.tableRequest != 0 || c.core.Pending() == 0 {
		return
	}
	backoff := cmp.Or(c.cfg.RetryBackoffMax, max(defaultBackoffMax, c.cfg.RetryBackoffMin))
	if c.core.Deadline() > max(now, c.requestedAt.Add(backoff)) {
		c.owed = resp.TableVersion
	}
}

// Sending is called at the end of each turn with the core's requests.
func (c *Client) Sending(now env.Instant, sends []core.Send) {
	if c == nil {
		return
	}
	c.turns++
	if c.turns%invariantsEvery == 0 {
		if err := c.core.CheckInvariants(); err != nil {
			c.broken("client-invariant", "violates an invariant of its core: %v", err)
		}
	}
	for _, s := range sends {
		req := s.Request
		switch {
		case req.Kind == kvpb.RequestKind_TABLE:
			c.tableRequest, c.requestedAt, c.owed = req.Id, now, 0
		case c.cfg.Sharded && (req.ClusterId == 0 || req.ClusterId != c.cluster):
			c.broken("request-without-cluster", "has the routing table of cluster %016x, but sends a %v request for cluster %016x", c.cluster, req.Kind, req.ClusterId)
		case req.Session != 0:
			c.checkSequence(req)
		}
	}
	if c.owed != 0 {
		c.broken("client-keeps-old-table", "uses routing table %d, and does not request table %d, which a response has mentioned", c.version, c.owed)
	}
}

// checkSequence requires that a sequence number is within the window after the highest acknowledged
// one (CORE-4, CORE-5).
func (c *Client) checkSequence(req *kvpb.Request) {
	id := session{req.Partition, req.Session}
	acked := max(c.acked[id], req.Acked)
	c.acked[id] = acked
	if window := uint64(c.cfg.SessionWindow); req.Seq != 0 && (req.Seq <= acked || window > 0 && req.Seq > req.Acked+window) {
		c.broken("sequence-outside-window", "sends sequence number %d in session %d, in which it has acknowledged %d, with a window of %d", req.Seq, req.Session, acked, window)
	}
}
