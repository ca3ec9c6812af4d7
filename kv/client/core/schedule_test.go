package core

import (
	"fmt"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

type flight struct {
	ep   int
	req  *kvpb.Request
	resp *kvpb.Response
}

// links carry a request at most once, and may lose, repeat and reorder responses.
type links struct {
	t *rapid.T
	// up says whether the link to each endpoint works.
	up                []bool
	requests, answers []flight
	// proposed are requests that the log may still accept.
	proposed []flight
}

// servers is a model of a cluster.
type servers interface {
	// receive handles a request. harsh adds rejections, losses and unknown outcomes.
	receive(fl flight, harsh bool)
	execute(req *kvpb.Request) *kvpb.Response
	// logs reports whether a request may be executed after its link has broken.
	logs(req *kvpb.Request) bool
	// completedWhenAcked reports whether the operation with this tag must have completed before the
	// core acknowledges its number.
	completedWhenAcked(n number, tag string) bool
}

type sessionID struct{ partition, id uint64 }

// number identifies a write in a session.
type number struct {
	session sessionID
	seq     uint64
}

// schedule is the part of a random run that is the same for sharded and unsharded clusters: a core,
// its links, and what the test knows about each operation.
type schedule struct {
	*links
	c       *Core
	servers servers
	now     int64
	serial  int
	open    map[OpID]string
	done    map[string]Completion
	// sent has the tag of each write, and acked the highest acknowledgment of each session.
	sent  map[number]string
	acked map[sessionID]uint64
	ids   map[uint64]bool
}

func newSchedule(cfg Config, s servers, l *links) *schedule {
	return &schedule{
		links: l, c: New(cfg, 0), servers: s, open: map[OpID]string{}, done: map[string]Completion{},
		sent: map[number]string{}, acked: map[sessionID]uint64{}, ids: map[uint64]bool{},
	}
}

func (w *schedule) instant() env.Instant { return env.Instant(w.now) }

func (w *schedule) cancel() {
	target := fmt.Sprintf("op%d", rapid.IntRange(1, w.serial+1).Draw(w.t, "target"))
	for id, tag := range w.open {
		if tag == target {
			w.c.Cancel(w.instant(), id)
		}
	}
}

// takeAt removes and returns a random element.
func takeAt(t *rapid.T, s *[]flight) (flight, bool) {
	if len(*s) == 0 {
		return flight{}, false
	}
	i := rapid.IntRange(0, len(*s)-1).Draw(t, "which")
	fl := (*s)[i]
	*s = append((*s)[:i], (*s)[i+1:]...)
	return fl, true
}

func (w *schedule) deliverRequest() {
	if fl, ok := takeAt(w.t, &w.requests); ok {
		w.servers.receive(fl, true)
	}
}

func (w *schedule) deliverAnswer() {
	if fl, ok := takeAt(w.t, &w.answers); ok {
		w.c.Response(w.instant(), fl.ep, fl.resp)
		if rapid.IntRange(0, 4).Draw(w.t, "again") == 0 {
			w.answers = append(w.answers, fl)
		}
	}
}

// decideProposal executes or drops a request that the log may still accept.
func (w *schedule) decideProposal() {
	if fl, ok := takeAt(w.t, &w.proposed); ok && rapid.Bool().Draw(w.t, "commits") {
		w.servers.execute(fl.req)
	}
}

// deliverAll delivers all requests and their responses, in order and without faults.
func (w *schedule) deliverAll() {
	for _, fl := range w.requests {
		w.servers.receive(fl, false)
	}
	for _, fl := range w.answers {
		w.c.Response(w.instant(), fl.ep, fl.resp)
	}
	w.requests, w.answers = nil, nil
}

// wake advances the time to the deadline of the core.
func (w *schedule) wake() {
	require.NotEqual(w.t, env.Never, w.c.Deadline(), "operations are left and nothing would wake them")
	w.now = max(w.now, int64(w.c.Deadline()))
	w.c.Tick(w.instant())
}

// disconnect breaks a link. Requests on their way are executed without a response, are lost, or
// were not sent and are returned to the core.
func (w *schedule) disconnect(ep int) {
	w.up[ep] = false
	var notSent []uint64
	rest := w.requests[:0]
	for _, fl := range w.requests {
		if fl.ep != ep {
			rest = append(rest, fl)
			continue
		}
		switch rapid.IntRange(0, 2).Draw(w.t, "brokenLink") {
		case 0:
			notSent = append(notSent, fl.req.Id)
		case 1:
			if w.servers.logs(fl.req) {
				w.proposed = append(w.proposed, fl)
			}
		}
	}
	w.requests = rest
	w.c.Disconnected(w.instant(), ep, notSent)
}

func (w *schedule) complete(d Completion) {
	tag := d.Tag.(string)
	_, twice := w.done[tag]
	require.False(w.t, twice, "CORE-1: %s completed twice", tag)
	w.done[tag] = d
	delete(w.open, d.Op)
}

// send checks a request of the core, and puts it on its link.
func (w *schedule) send(s Send) {
	req := s.Request
	require.True(w.t, w.up[s.Endpoint], "sent to an endpoint that is not connected")
	w.requests = append(w.requests, flight{ep: s.Endpoint, req: req})
	require.False(w.t, w.ids[req.Id], "CORE-2: id %d used twice", req.Id)
	w.ids[req.Id] = true
	if req.Session == 0 {
		return
	}
	session := sessionID{req.Partition, req.Session}
	w.acked[session] = max(w.acked[session], req.Acked)
	for seq := uint64(1); seq <= req.Acked; seq++ {
		n := number{session, seq}
		if tag, ok := w.sent[n]; ok && w.servers.completedWhenAcked(n, tag) {
			require.Contains(w.t, w.done, tag, "CORE-4: acknowledged %d before it completed", seq)
		}
	}
	if req.Seq == 0 {
		return
	}
	require.Greater(w.t, req.Seq, w.acked[session], "CORE-4: number sent after it was acknowledged")
	n := number{session, req.Seq}
	if tag, ok := w.sent[n]; ok {
		require.Equal(w.t, tag, tagOf(req), "CORE-3: one number for two writes")
	}
	w.sent[n] = tagOf(req)
}

// verifyApplied compares the outcome of an operation with the number of times that it was applied.
func (w *schedule) verifyApplied(tag string, d *Completion, n int) {
	switch {
	case d.Outcome == OK && d.Result.ConditionFailed:
		require.Zero(w.t, n, "%s: its condition failed, yet it was applied", tag)
	case d.Outcome == OK && d.Result.Applied:
		require.Equal(w.t, 1, n, "%s is OK, so it was applied exactly once", tag)
	case d.Outcome == Failed:
		require.Zero(w.t, n, "%s failed, so it was never applied: %v", tag, d.Err)
	case d.Outcome == Unknown:
		require.LessOrEqual(w.t, n, 1, "%s is unknown, so it was applied at most once", tag)
	}
}
