package txn

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Acknowledged commits are collected, and then removed from their decisions by a single log entry.
// That happens forgetsPerScan times in each Limits.ScanEvery, so that scans seldom find them, or
// when there are Limits.Forget of them. All partitions of a node forget at the same instants, so
// that their entries share one write to the log and one message to each peer.
const forgetsPerScan = 3

// resolver completes the pending transactions of the partitions that the node leads, including
// those that earlier leaders left behind. A transaction is pending in a partition that has its
// decision record or one of its prepared parts. For a decision record, the resolver resends the
// commit requests until all participants have acknowledged them. For a prepared part, it queries
// the decision.
type resolver struct {
	limits   *Limits
	timeouts *timeouts
	outbox   *outbox
	groups   map[raft.GroupID]*pendingGroup
	// next is the earliest deadline of the groups.
	next env.Instant
}

// pendingGroup is the resolver's state for one partition during one term.
type pendingGroup struct {
	id   raft.GroupID
	term uint64
	// scanAt is the time of the next scan. scanning is set while a scan is in progress.
	scanAt   env.Instant
	scanning bool
	// firstSeen records when a scan first found each pending part. It is nil before the first scan.
	firstSeen map[machine.PreparedRef]env.Instant
	// acked lists the parts whose commit was acknowledged. They are forgotten at forgetAt.
	acked    []machine.PreparedRef
	forgetAt env.Instant
}

func (r *resolver) group(id raft.GroupID) *pendingGroup {
	g := r.groups[id]
	if g == nil {
		g = &pendingGroup{id: id, scanAt: env.Never, forgetAt: env.Never}
		r.groups[id] = g
	}
	return g
}

// notePending schedules a scan of a partition if this node leads it.
func (r *resolver) notePending(id raft.GroupID) {
	term := r.outbox.node.Leads(id)
	if term == 0 {
		return
	}
	g, now := r.group(id), r.outbox.node.Now()
	switch {
	case g.term != term: // a new leader resumes the work of its predecessor immediately
		*g = pendingGroup{id: id, term: term, scanAt: now, forgetAt: env.Never}
	case g.scanAt == env.Never && !g.scanning:
		g.scanAt = now.Add(r.limits.ScanEvery)
	default:
		return
	}
	r.next = min(r.next, g.scanAt)
}

// turn does the work that is due, and returns the next deadline.
func (r *resolver) turn(now env.Instant) env.Instant {
	if now < r.next {
		return r.next
	}
	r.next = env.Never
	for _, id := range slices.Sorted(maps.Keys(r.groups)) {
		g := r.groups[id]
		if r.outbox.node.Leads(id) != g.term {
			delete(r.groups, id)
			continue
		}
		if g.scanAt <= now {
			r.scan(g)
		}
		if g.forgetAt <= now {
			r.forget(g)
		}
		r.next = min(r.next, g.scanAt, g.forgetAt)
	}
	return r.next
}

// scan reads the pending transactions from the state machine, and schedules another scan if there
// are any.
func (r *resolver) scan(g *pendingGroup) {
	var prepared []machine.PreparedTxn
	var decided []machine.PreparedRef
	g.scanAt, g.scanning = env.Never, true
	r.outbox.node.Read(g.id, func(m *machine.Machine) { prepared, decided = m.PendingTxns() }, func(ok bool) {
		if r.groups[g.id] != g {
			return
		}
		g.scanning = false
		if ok {
			r.resolve(g, prepared, decided)
		}
		if len(prepared)+len(decided) > 0 || !ok {
			g.scanAt = r.outbox.node.Now().Add(r.limits.ScanEvery)
			r.next = min(r.next, g.scanAt)
		}
	})
}

// resolve sends commit requests and queries for the parts that have been pending for too long.
func (r *resolver) resolve(g *pendingGroup, prepared []machine.PreparedTxn, decided []machine.PreparedRef) {
	now, firstScan := r.outbox.node.Now(), g.firstSeen == nil
	firstSeen := make(map[machine.PreparedRef]env.Instant, len(prepared)+len(decided))
	ageOf := func(ref machine.PreparedRef) time.Duration {
		at, known := g.firstSeen[ref]
		if !known {
			at = now
		}
		firstSeen[ref] = at
		return now.Sub(at)
	}
	for _, ref := range decided {
		if age := ageOf(ref); firstScan || age >= max(r.limits.ScanEvery, r.timeouts.resendAfter(ref.Group, 0)) {
			r.limits.Observer.If(limit.TxnScanEvery, !firstScan)
			r.outbox.sendCommit(g.id, ref, int(age/r.limits.ScanEvery))
		}
	}
	for _, p := range prepared {
		if age := ageOf(machine.PreparedRef{Group: g.id, Index: p.Index}); age >= r.limits.QueryAfter {
			r.limits.Observer.Reached(limit.TxnQueryAfter)
			r.outbox.send(int((age-r.limits.QueryAfter)/r.limits.ScanEvery), &message{
				kind: msgQuery, group: p.ID.Coordinator, id: p.ID, attempt: p.Attempt, participant: g.id, index: p.Index,
			})
		}
	}
	g.firstSeen = firstSeen
}

// receiveCommitAck records that a participant has committed its part (TPC-6).
func (r *resolver) receiveCommitAck(msg *message) {
	term := r.outbox.node.Leads(msg.group)
	if term == 0 {
		return // the next leader resends the commit request
	}
	g, now := r.group(msg.group), r.outbox.node.Now()
	if g.term != term {
		r.notePending(msg.group)
		return
	}
	g.acked = append(g.acked, machine.PreparedRef{Group: msg.participant, Index: msg.index, Decision: msg.decision})
	if r.limits.Observer.If(limit.TxnForget, len(g.acked) >= r.limits.Forget) {
		g.forgetAt = now
	}
	every := max(r.limits.ScanEvery/forgetsPerScan, 1)
	g.forgetAt = min(g.forgetAt, now.Add(every-time.Duration(now)%every))
	r.next = min(r.next, g.forgetAt)
}

// forget proposes to remove the acknowledged parts from their decisions. If the proposal is lost,
// the next scan finds those parts again.
func (r *resolver) forget(g *pendingGroup) {
	refs := g.acked
	g.acked, g.forgetAt = nil, env.Never
	slices.SortFunc(refs, func(a, b machine.PreparedRef) int {
		return cmp.Or(cmp.Compare(a.Decision, b.Decision), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index))
	})
	r.outbox.node.Write(g.id, machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdForget, Time: r.outbox.node.WallNow(), Txn: &machine.TxnPart{Refs: slices.Compact(refs)},
	}), &callbacks{func(*machine.Result) {}, func() {}})
}
