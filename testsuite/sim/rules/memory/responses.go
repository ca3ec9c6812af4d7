package memory

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Responding implements rules.ResponseHook.
func (c *checker) Responding(m *cluster.Member, _ env.NodeID, req *kvpb.Request, resp *kvpb.Response) {
	p := place{c, m.Number, raft.GroupID(resp.Partition)}
	if len(resp.Results) > 0 && len(resp.Results) != len(req.Ops) {
		p.violate("results-of-another-request", "node %d responds to a request of %d operations with %d results", p.node, len(req.Ops), len(resp.Results))
	}
	values := 0
	for _, r := range resp.Results {
		values += len(r.Value)
	}
	switch req.Kind {
	case kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN, kvpb.RequestKind_KEYSPACE_WRITE:
		p.checkWrite(m, req, resp, values)
	case kvpb.RequestKind_READ, kvpb.RequestKind_SCAN, kvpb.RequestKind_KEYSPACE_WAIT:
		p.checkRead(resp, values+p.checkPage(resp))
	case kvpb.RequestKind_KEYSPACE_READ:
		// Long queries are answered by the range lane. An apply job that is responding still holds its
		// reads, but no longer counts them.
		if r := m.Replica(p.group); r != nil && r.Usage().Reads > r.Usage().CountedReads {
			p.checkRead(resp, values)
		}
	case kvpb.RequestKind_WATCH:
		p.checkWatch(req, resp)
	default:
		p.checkPage(resp)
	}
}

func (p place) checkWrite(m *cluster.Member, req *kvpb.Request, resp *kvpb.Response, values int) {
	if resp.Code == kvpb.Code_WINDOW_FULL && req.Seq == req.Acked+1 {
		p.violate("lowest-request-delayed", "node %d delays request %d of session %d until its client acknowledges results, "+
			"but the client has acknowledged all earlier ones (MACH-19)", p.node, req.Seq, req.Session)
	}
	if values == 0 {
		return
	}
	bound := p.cfg.Limits.MaxResult
	switch req.Kind {
	case kvpb.RequestKind_TXN:
		bound += p.cfg.Tuning.Txn.ReadBytes
	case kvpb.RequestKind_KEYSPACE_WRITE:
		bound = keyspace.DefaultLimits().Result
	}
	p.atMost("result", values, bound, "bytes of values in the result of one write")
	// The apply job releases its results as soon as it has passed them to the clients.
	if r := m.Replica(p.group); r != nil {
		p.checkApplyJob(r)
	}
}

// checkRead bounds what one apply job reads. A replica completes at most one job with reads in a
// turn, because it starts such jobs at the end of a turn.
func (p place) checkRead(resp *kvpb.Response, size int) {
	if resp.Code != kvpb.Code_OK {
		return
	}
	read := p.nodes[p.node].read
	p.atMost("read-job", read[p.group], p.cfg.Tuning.Replica.ReadJobBytes-1, "bytes of results in an apply job that serves another read")
	if size > 0 {
		read[p.group] += size
	}
}

// checkPage checks the pairs of a response, and returns their size.
func (p place) checkPage(resp *kvpb.Response) (size int) {
	l := &p.cfg.Tuning.Requests
	p.atMost("page", len(resp.Pairs)+len(resp.Leases), l.PagePairs, "items in one page")
	last := 0
	for _, pair := range resp.Pairs {
		last = len(pair.Key) + len(pair.Value)
		size += last
	}
	p.atMost("page-bytes", size-last, l.PageBytes-1, "bytes in one page, before its last pair")
	return size
}

func (p place) checkWatch(req *kvpb.Request, resp *kvpb.Response) {
	delivered := p.nodes[p.node].delivered
	if !resp.Watching {
		delete(delivered, req)
		return
	}
	for _, change := range resp.Changes {
		delivered[req] += len(change.Key) + len(change.Value)
	}
	credit := min(int(req.WatchCredit), p.cfg.Tuning.Requests.WatchCredit)
	p.atMost("watch-credit", delivered[req], credit-1, "bytes delivered to a watch request that continues (HUB-3)")
}
