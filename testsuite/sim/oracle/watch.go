package oracle

import (
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// of returns the replica's id, which is never reused, unlike the node's.
func of(r *replica.Replica) Replica {
	return Replica{Group: uint64(r.Group()), Node: uint64(r.ID())}
}

// recovered begins to watch a replica that started.
func (o *groupWatch) recovered(m *cluster.Member, rep *replica.Replica) *watched {
	core, r := rep.Raft(), of(rep)
	w := &watched{member: m, replica: rep, term: core.Term(), base: core.FirstIndex() - 1}
	w.committed = w.base // its committed entries are reported in its first turn, in case no other replica did
	w.applied, _ = rep.Applied()
	w.baseTerm, _ = core.TermAt(w.base)
	// A job may have installed a snapshot, although the crash came before its completion.
	mark, installs := rep.SnapshotReceiver().Installed()
	w.installs = installs
	if before := o.nodes[m.Number]; before != nil && of(before.replica) == r && mark.Index > before.applied {
		o.observeConflict(before, core.Term(), mark)
	}
	o.nodes[m.Number] = w
	o.appendOnly.ObserveFollower(r)
	o.Check(o.recovery.ObserveRestart(r, Recovered{
		Term: core.Term(), Vote: uint64(core.Vote()), Log: viewOf(core),
	}))
	w.position = Position{Term: w.term, Commit: core.Commit(), Applied: w.applied}
	o.progress.ObserveRestart(r, w.position)
	o.arrival(m, rep.ID())
	o.baseConfig(w, core)
	o.readLog(w, core.Durable()) // a message in the same turn may have brought more already
	return w
}

func viewOf(core *raft.Raft) View {
	return func(index uint64) (uint64, cluster.Holding) {
		if index == 0 || index > core.LastIndex() {
			return 0, cluster.Absent
		}
		term, ok := core.TermAt(index)
		if !ok {
			return 0, cluster.Compacted
		}
		return term, cluster.Present
	}
}

// readLog copies a recovered log from the disk.
func (o *groupWatch) readLog(w *watched, last uint64) {
	for next := w.base + 1; next <= last; {
		entries, err := w.member.Log().ReadEntries(w.replica.Group(), next, last, 1<<20)
		if err != nil || len(entries) == 0 {
			if o.MayFail(w.member.Number) {
				return
			}
			o.Check(verdict.Violationf(OracleRecovery, "unreadable",
				"node %d: recovered log ends at %d but entry %d cannot be read: %v", w.member.Number, last, next, err).On(o.id, uint64(w.member.Number)))
			return
		}
		for i := range entries {
			o.appended(w, &entries[i])
		}
		next = entries[len(entries)-1].Index + 1
	}
}

func entryOf(e *raft.Entry) Entry {
	h := xxhash.Sum64(e.Data)
	return Entry{Index: e.Index, Term: e.Term, Hash: h*31 + uint64(e.Kind)}
}

// last is the index of the last entry in the copy.
func (w *watched) last() uint64 { return w.base + uint64(len(w.log)) }

func (w *watched) entry(index uint64) (Entry, bool) {
	if index <= w.base || index > w.last() {
		return Entry{}, false
	}
	return w.log[index-w.base-1], true
}

func (w *watched) termAt(index uint64) uint64 {
	if index == w.base {
		return w.baseTerm
	}
	e, _ := w.entry(index)
	return e.Term
}

// trim drops the entries up to index, which the replica has compacted.
func (w *watched) trim(index uint64) {
	if index <= w.base {
		return
	}
	w.baseTerm = w.termAt(index)
	w.log = append(w.log[:0], w.log[index-w.base:]...)
	w.base = index
	w.rebase(index)
}

func (o *groupWatch) appended(w *watched, e *raft.Entry) {
	r, entry := of(w.replica), entryOf(e)
	o.Check(o.matching.ObserveAppend(r, entry, w.termAt(e.Index-1)))
	if w.leads {
		o.Check(o.appendOnly.ObserveAppend(r, entry))
		if o.OnAppend != nil {
			o.OnAppend(e, o.newestCommit)
		}
	}
	w.log = append(w.log, entry)
	o.history.appended(e)
	o.configured(w, e, w.replica.Raft().Commit())
}

// afterTurn observes the changes of a turn.
func (o *groupWatch) afterTurn(m *cluster.Member, rep *replica.Replica) {
	w := o.nodes[m.Number]
	if w == nil || w.replica != rep {
		w = o.recovered(m, rep)
	}
	if w.member != m {
		return
	}
	core, r := rep.Raft(), of(rep)
	if err := core.CheckInvariants(); err != nil {
		o.Check(verdict.Violationf(CoreInvariant, aspect(err), "node %d: %v", m.Number, err).On(o.id, uint64(m.Number)))
		if o.done {
			return
		}
	}
	if w.leads && (core.Role() != raft.Leader || core.Term() != w.term) {
		w.leads = false
		o.Count("leaders deposed", 1)
		o.appendOnly.ObserveFollower(r)
	}
	if is := stateOf(rep); is != w.seen || len(w.excluded) > 0 {
		w.seen = is
		o.observeChanges(w, rep, r)
	}
	if w.leads {
		o.observeMatches(w, core, r)
		o.observeLease(w, core)
		o.observeBacking(w, core)
		o.observeQuorum(w, core)
	}
}

// state is what all observers but those of leaders depend on.
type state struct {
	known                 bool
	role                  raft.Role
	term, commit, applied uint64
	first, last, lastTerm uint64
	config, installs      uint64
}

func stateOf(rep *replica.Replica) state {
	core := rep.Raft()
	s := state{
		known: true, role: core.Role(), term: core.Term(), commit: core.Commit(),
		first: core.FirstIndex(), last: core.LastIndex(), config: core.ConfigIndex(),
	}
	s.lastTerm, _ = core.TermAt(s.last)
	s.applied, _ = rep.Applied()
	_, s.installs = rep.SnapshotReceiver().Installed()
	return s
}

func (o *groupWatch) observeChanges(w *watched, rep *replica.Replica, r Replica) {
	core := rep.Raft()
	o.observeInstall(w, core)
	o.observeLog(w, core)
	o.observeRole(w, core, r)
	o.observeCommit(w, rep, r)
	if base := min(core.FirstIndex()-1, w.last()); base > w.base {
		o.Count("log compactions", 1)
		w.trim(base)
		o.forget()
	}
	o.observeConfig(w, core)
	o.observeExcluded(w)
}

// aspect is the invariant in the message of a panic, such as "RAFT-6".
func aspect(err error) string {
	for _, word := range strings.FieldsFunc(err.Error(), func(c rune) bool { return c == ' ' || c == ':' || c == ',' }) {
		if strings.HasPrefix(word, "RAFT-") || strings.HasPrefix(word, "LOG-") {
			return word
		}
	}
	return "other"
}

// observeInstall handles an installed snapshot: the log begins after it, and keeps later entries
// only if it agrees with it.
func (o *groupWatch) observeInstall(w *watched, core *raft.Raft) {
	mark, installs := w.replica.SnapshotReceiver().Installed()
	if installs == w.installs {
		return
	}
	w.installs = installs
	o.Count("snapshots installed", 1)
	r := of(w.replica)
	w.applied, w.committed = max(w.applied, mark.Index), max(w.committed, mark.Index)
	o.observeConflict(w, core.Term(), mark)
	if w.termAt(mark.Index) != mark.Term || mark.Index > w.last() {
		w.log, w.base, w.baseTerm = w.log[:0], mark.Index, mark.Term
		o.baseConfig(w, core)
	}
	o.Check(o.configs.ObserveInstalled(r, mark.Index, decode(mark.Config)))
}

// observeConflict releases a replica from the entries that an installed snapshot contradicts.
func (o *groupWatch) observeConflict(w *watched, leaderTerm uint64, mark raft.Mark) {
	if mark.Index <= w.last() && w.termAt(mark.Index) != mark.Term {
		o.Check(o.recovery.ObserveConflictingSnapshot(of(w.replica), leaderTerm, mark.Index, mark.Term))
	}
}

// observeLog finds the entries that this turn truncated and appended.
func (o *groupWatch) observeLog(w *watched, core *raft.Raft) {
	keep := min(w.last(), core.LastIndex())
	for keep > w.base {
		if term, ok := core.TermAt(keep); !ok || term == w.termAt(keep) {
			break
		}
		keep--
	}
	r := of(w.replica)
	if keep < w.last() {
		o.Check(o.appendOnly.ObserveTruncate(r, keep+1))
		o.Check(o.recovery.ObserveTruncate(r, core.Term(), keep+1, w.termAt(keep)))
		w.log = w.log[:keep-w.base]
		w.unconfigure(keep)
	}
	if last := core.LastIndex(); last > keep {
		entries, ok := core.Slice(keep+1, last, 1<<30)
		if !ok {
			panic("oracle: entries appended in this turn are not in memory")
		}
		for i := range entries {
			o.appended(w, &entries[i])
		}
	}
}

func (o *groupWatch) observeRole(w *watched, core *raft.Raft, r Replica) {
	leads := core.Role() == raft.Leader
	if leads && !w.leads {
		o.elected(core.ID(), core.Term())
		o.observeLeases(w, core.Term())
		o.Check(o.configs.ObserveLeader(r, w.possible(core.Commit())))
		o.Check(o.election.ObserveLeader(r, core.Term()))
		o.Check(o.complete.ObserveLeader(r, core.Term(), viewOf(core)))
		o.appendOnly.ObserveLeader(r, core.Term(), core.LastIndex())
	}
	w.leads, w.term = leads, core.Term()
}

// observeMatches checks what a leader knows of its followers.
func (o *groupWatch) observeMatches(w *watched, core *raft.Raft, r Replica) {
	members := core.Configuration().Members
	if len(w.matches) != len(members) {
		w.matches = make([]match, len(members))
	}
	matches := w.matches[:len(members)]
	for i := range members {
		id := members[i].ID
		if id == r.Node {
			continue
		}
		index := core.PeerMatch(raft.ReplicaID(id))
		if was := &matches[i]; was.index == index && was.peer == id && was.term == w.term {
			continue
		}
		matches[i] = match{w.term, id, index}
		o.Check(o.progress.ObserveMatch(r, w.term, id, index))
	}
}

func (o *groupWatch) observeCommit(w *watched, rep *replica.Replica, r Replica) {
	core := rep.Raft()
	applied, hash := rep.Applied()
	if is := (Position{Term: core.Term(), Commit: core.Commit(), Applied: applied}); is != w.position {
		w.position = is
		o.Check(o.progress.Observe(r, is))
	}
	for ; o.history != nil && o.newestCommit < core.Commit(); o.newestCommit++ {
		o.history.committed(o.newestCommit+1, w.termAt(o.newestCommit+1), o.cluster.World.Now())
		o.notifyCommit()
	}
	o.newestCommit = max(o.newestCommit, core.Commit())
	o.committedConfigs(w, w.committed, core.Commit())
	for ; w.committed < core.Commit() && w.committed < w.last(); w.committed++ {
		if e, ok := w.entry(w.committed + 1); ok {
			o.Check(o.complete.ObserveCommitted(r, e, core.Term()))
		}
	}
	if applied == w.applied {
		return
	}
	w.applied = applied
	o.Check(o.hashes.ObserveStateHash(r, applied, hash))
}

// sending records the vote or acknowledgement in a message.
func (o *groupWatch) sending(rep *replica.Replica, msg *raft.Message) {
	o.told(msg)
	r := of(rep)
	o.backs(r, msg)
	switch msg.Type {
	case raft.MsgVote:
		o.Check(o.recovery.PromiseTerm(r, msg.Term, uint64(msg.From)))
	case raft.MsgVoteResp:
		if !msg.Reject {
			o.Check(o.recovery.PromiseTerm(r, msg.Term, uint64(msg.To)))
		}
	case raft.MsgRemoved:
		if w := o.nodes[rep.ID().Node()]; w != nil {
			w.excluded = append(w.excluded, msg.To)
		}
	case raft.MsgAppendResp:
		if !msg.Reject && msg.LogIndex > 0 {
			o.Check(o.recovery.PromiseTerm(r, msg.Term, 0))
			if term, ok := rep.Raft().TermAt(msg.LogIndex); ok {
				o.recovery.PromiseEntries(r, msg.Term, msg.LogIndex, term)
			}
		}
	}
}
