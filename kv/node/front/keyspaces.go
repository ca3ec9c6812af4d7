package front

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

const (
	// maxKeyspaceWait bounds how long a KEYSPACE_WAIT waits.
	maxKeyspaceWait = 10 * time.Second
	// maxKeyspaceWaits bounds those that wait on a node. Each node that has watchers sends one for
	// each keyspace.
	maxKeyspaceWaits = 4096
	// A query that examines more than this share of Limits.PagePairs is a long one.
	shortQueryShare = 8
	// examinedBytes is what a record that a query has examined counts for in the limit of an apply
	// job.
	examinedBytes = 1 << 10
)

var keyspaceRequirement = requirement{feature.LevelKeyspaces, "etcd's API"}

func keyspaceRequires(req *kvpb.Request) requirement {
	if keyspace.ChangesSettings(keyspacePartOf(req).Request) {
		return requirement{feature.LevelQuotas, "a quota or a retention time"}
	}
	if level := keyspacePartOf(req).Level(); level > keyspaceRequirement.level {
		return requirement{level, "a request of more than 1.5 MiB to a keyspace"}
	}
	return keyspaceRequirement
}

// keyspacePartOf returns the arguments of a request, which are empty if it has no operation.
func keyspacePartOf(req *kvpb.Request) *machine.KeyspacePart {
	if len(req.Ops) == 0 {
		return &machine.KeyspacePart{}
	}
	return &machine.KeyspacePart{Name: req.Ops[0].GetKey(), Request: req.Ops[0].GetValue()}
}

func checkKeyspace(req *kvpb.Request, limits *machine.Limits) error {
	switch {
	case req.Kind == kvpb.RequestKind_KEYSPACE_READ && len(req.Ops) == 0:
		return nil
	case len(req.Ops) != 1 || req.Ops[0].GetKind() != kvpb.OpKind_OP_UNSPECIFIED:
		return errors.New("a request to a keyspace must have one operation, without a kind")
	case req.Kind == kvpb.RequestKind_RESTORE_KEYSPACE && req.Restore == 0:
		return checkRestore(req, limits)
	case (req.Session == 0) != (req.Seq == 0):
		return errors.New("a request to a keyspace needs both a session and a sequence number, or neither")
	}
	return keyspacePartOf(req).Check()
}

func keyspaceCommand(req *kvpb.Request) machine.Command {
	return machine.Command{Kind: machine.CmdKeyspace, Session: req.Session, Seq: req.Seq, Acked: req.Acked, Keyspace: keyspacePartOf(req)}
}

func restoreKeyspaceCommand(req *kvpb.Request) machine.Command {
	return machine.Command{Kind: machine.CmdRestoreKeyspace, Session: req.Restore, Keyspace: keyspacePartOf(req)}
}

// renewsKeyspaceLeases reports whether a valid request renews leases of a keyspace.
func renewsKeyspaceLeases(req *kvpb.Request) bool {
	return req.Kind == kvpb.RequestKind_KEYSPACE_WRITE && keyspace.IsRenewal(req.Ops[0].Value)
}

// readKeyspace handles KEYSPACE_READ.
func (f *Front) readKeyspace(q *request) {
	read := &keyspaceRead{request: q, part: keyspacePartOf(q.req), ranges: &f.ranges}
	q.startTimeout()
	b := f.backlogOfRead(q)
	if b.admitRead(q) {
		f.startKeyspaceRead(read)
	} else {
		b.delay(q, func() { f.startKeyspaceRead(read) })
	}
}

func (f *Front) startKeyspaceRead(r *keyspaceRead) {
	switch {
	case (r.req.Stale || r.req.Follower) && !leads(r.replica):
		f.followerReads.start(r)
	case r.req.Stale:
		r.use().ReadStale(r)
	default:
		f.LeaderRead(r.replica, r)
	}
}

// awaitKeyspace handles KEYSPACE_WAIT. Applied changes are committed, so they are returned without
// a leadership check. Only the response that there are none needs one, which keeps a deposed leader
// from holding on to its watchers.
func (f *Front) awaitKeyspace(q *request) {
	if !leads(q.replica) {
		q.rejectNotLeader()
		return
	}
	wait := min(time.Duration(q.req.WatchWaitMs)*time.Millisecond, maxKeyspaceWait)
	q.use().ReadStale(&keyspaceRead{request: q, part: keyspacePartOf(q.req), waits: &f.keyspaceWaits, until: f.Host.Now().Add(wait)})
}

// keyspaceRead answers a query.
type keyspaceRead struct {
	*request
	// part is kept apart from the request, which the shell may reuse before a late read has run.
	part     *machine.KeyspacePart
	follower followerState
	// ranges runs the query if it turns out to be long. It is nil for the changes that feed
	// watches, which must not wait behind lists, and whose pages are bounded.
	ranges *rangeReads
	// waits is set as long as the read may wait for changes, which is at most until until.
	waits *keyspaceWaits
	until env.Instant

	// These fields belong to the apply job until ReadDone. seen is the machine's count of revisions.
	answer machine.KeyspaceAnswer
	seen   uint64
	// index is the applied index that the answer is for.
	index uint64
}

// Read implements replica.Reader. It runs off the event loop.
func (r *keyspaceRead) Read(m *machine.Machine) (size int) {
	r.levelTooLow, r.seen = 0, m.KeyspaceRevisions()
	if m.Level() < keyspaceRequirement.level {
		r.levelTooLow = uint32(m.Level())
		return 0
	}
	maxRecords := math.MaxInt
	if r.ranges != nil {
		maxRecords = r.cfg.Requests.PagePairs / shortQueryShare
	}
	r.answer, r.err = m.QueryKeyspace(r.part.Name, r.part.Request, maxRecords)
	return max(len(r.answer.Reply), examinedBytes*r.answer.Examined)
}

// ReadDone implements replica.Reader.
func (r *keyspaceRead) ReadDone(index uint64) {
	r.index = index
	switch {
	case !r.end():
	case r.readFailed():
	case r.levelTooLow != 0:
		r.rejectLevel(keyspaceRequirement, uint64(r.levelTooLow))
	case r.answer.View != nil:
		r.continueOnView()
	case !r.answer.Idle || r.waits == nil:
		r.finish()
	case len(r.waits.reads) >= maxKeyspaceWaits:
		r.reject(kvpb.Code_OVERLOADED, fmt.Sprintf("node %d has too many requests that wait for keyspaces: try again", r.cfg.ID))
	default:
		r.waits.reads = append(r.waits.reads, r)
	}
}

// ReadDropped implements replica.Reader.
func (r *keyspaceRead) ReadDropped(why replica.Drop) {
	if r.end() {
		r.release()
		r.dropped(why)
	}
}

// continueOnView moves a long query to the range lane, and lets another read take its place in the
// backlog.
func (r *keyspaceRead) continueOnView() {
	r.startedBy.finished(r.request, true)
	if r.ranges.count(r.request) {
		r.ranges.lane.enqueue(r.request, r)
	} else {
		r.release()
	}
}

// run implements longRead.
func (r *keyspaceRead) run() readWork {
	answer, err := r.answer.View.Query(r.part.Name, r.part.Request, &r.ranges.history)
	r.answer.Reply = answer.Reply
	r.err = err
	return readWork{keys: answer.Examined, bytes: len(answer.Reply), seeks: 1}
}

// finish implements longRead.
func (r *keyspaceRead) finish() {
	if r.readFailed() {
		return
	}
	reply := r.answer.Reply
	if r.replica.Stuck(r.Host.Now()) {
		reply = keyspace.MarkStuck(r.part.Request, reply)
	}
	r.respond(&kvpb.Response{Code: kvpb.Code_OK, Index: r.index, Results: []*kvpb.OpResult{{Value: reply}}})
}

// release implements longRead.
func (r *keyspaceRead) release() {
	if r.answer.View == nil {
		return
	}
	if err := r.answer.View.Close(); err != nil && !r.Run.Stopped() {
		r.Run.Fail(fmt.Errorf("closing the view of a keyspace: %w", err))
	}
}

// keyspaceWaits holds the reads that wait for changes.
type keyspaceWaits struct{ reads []*keyspaceRead }

// ready reports whether the read must be repeated, or rejected.
func (r *keyspaceRead) ready(now env.Instant) bool {
	return r.until <= now || !leads(r.replica) || r.replica.KeyspaceRevisions() != r.seen
}

// retry repeats the reads that are ready.
func (w *keyspaceWaits) retry(now env.Instant) {
	w.reads = slices.DeleteFunc(w.reads, func(r *keyspaceRead) bool {
		switch {
		case !r.ready(now):
			return false
		case !leads(r.replica):
			r.rejectNotLeader()
		case r.until <= now:
			r.waits = nil
			r.use().Read(r)
		default:
			r.use().ReadStale(r)
		}
		return true
	})
}

// due returns when retry has work to do, unless a keyspace changes earlier.
func (w *keyspaceWaits) due(now env.Instant) env.Instant {
	next := env.Never
	for _, r := range w.reads {
		if r.ready(now) {
			return now
		}
		next = min(next, r.until)
	}
	return next
}

func (w *keyspaceWaits) stop() {
	for _, r := range w.reads {
		r.ReadDropped(replica.Stopped)
	}
	w.reads = nil
}
