package consensus

import (
	"bytes"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// hangTimeouts is the number of election timeouts after which a pending write or apply job makes a
// replica unfit to lead (REP-9).
const hangTimeouts = 10

// disk is what the node's log has made durable for a replica, and what is still pending.
type disk struct {
	log   rules.Log
	state raft.HardState
	// writes are pending, oldest first.
	writes []write
	// replacedAt is the index of a snapshot that has replaced the log and whose mark is not durable
	// yet, or 0. replacedDurable is the core's durable index just after that replacement.
	replacedAt, replacedDurable uint64
	// marked is the applied index whose mark was checked last.
	marked uint64
	// applying is set if every turn since applySince has ended with an apply job in progress.
	applying   bool
	applySince time.Duration
	// nodeLatency is how long the simulated disk or engine had kept the node waiting at the replica's
	// last turn, for the work of any group.
	nodeLatency time.Duration
	// logLatency is how long a write of the log took at that turn, on the node or on one of its peers.
	logLatency time.Duration
}

// write is a pending write. By the core's own time, it began between earliest and latest.
type write struct {
	seq              uint64
	earliest, latest time.Duration
}

func (d *disk) noteApplying(applying bool, now time.Duration) {
	if !d.applying {
		d.applySince = now
	}
	d.applying = applying
}

// mayHang reports whether the replica may consider its log or its state machine to hang.
func (d *disk) mayHang(now, electionTimeout time.Duration) bool {
	// A node samples its progress only now and then, so it may overestimate a wait a little.
	if d.nodeLatency > (hangTimeouts-1)*electionTimeout {
		return true
	}
	since := now - hangTimeouts*electionTimeout
	return len(d.writes) > 0 && d.writes[0].earliest < since || d.applying && d.applySince < since
}

// output checks the log of the core against the entries and snapshots that it has taken.
func (r *replica) output(e *raft.Event) {
	if e.Seq != 0 {
		r.disk.writes = append(r.disk.writes, write{seq: e.Seq, earliest: r.lastMessage, latest: r.now()})
	}
	if s := &e.State; s.LastIndex != r.log.Last || s.LastTerm != r.log.LastTerm() {
		r.broken("log-end", "has a log that ends at entry %d of term %d, but its appends and snapshots lead to entry %d of term %d",
			s.LastIndex, s.LastTerm, r.log.Last, r.log.LastTerm())
	}
}

// restored records that the core has taken a snapshot.
func (r *replica) restored(index, term uint64) {
	if !r.log.Has(index, term) && r.core != nil {
		r.disk.replacedAt, r.disk.replacedDurable = index, r.core.Durable()
	}
	r.log.StartAfter(raft.Mark{Index: index, Term: term})
}

// written records a write that has become durable.
func (r *replica) written(p *raft.Persist) {
	d := &r.disk
	d.writes = slices.DeleteFunc(d.writes, func(w write) bool { return w.seq <= p.Seq })
	d.state = p.State
	d.log.Write(p)
	if p.Mark.Index == 0 {
		return
	}
	r.checkMark(&p.Mark, "starts its log")
	r.log.StartAfter(p.Mark)
	if p.Mark.Index >= d.replacedAt {
		d.replacedAt = 0
	}
}

// checkMark checks that a mark has the term and the configuration of the log at its index.
func (r *replica) checkMark(m *raft.Mark, action string) {
	term, known := r.log.TermAt(m.Index)
	if config := r.log.ConfigAt(m.Index); known && (term != m.Term || len(config) > 0 && !bytes.Equal(config, m.Config)) {
		r.broken("mark", "%s at entry %d with term %d and configuration %x, but its log has term %d and configuration %x there",
			action, m.Index, m.Term, m.Config, term, config)
	}
}

// checkAppliedMark checks the mark that the core would give a snapshot or a compaction now.
func (r *replica) checkAppliedMark() {
	index := r.core.Applied()
	if index == r.disk.marked {
		return
	}
	r.disk.marked = index
	if mark, ok := r.core.MarkAt(index); ok {
		r.checkMark(&mark, "would take a snapshot")
	} else if len(r.log.ConfigAt(index)) > 0 {
		r.broken("mark", "has no mark for the applied entry %d, although its log has the configuration there", index)
	}
}

// checkDurableIndex checks that the entries that the core considers durable are on the disk, and
// are not entries that have been replaced since (LOG-4).
func (r *replica) checkDurableIndex() {
	d, index := &r.disk, r.core.Durable()
	if d.replacedAt != 0 && index > d.replacedDurable {
		r.broken("durable-index", "raised its durable index from %d to %d, although a snapshot has replaced its log and its mark at %d is not durable",
			d.replacedDurable, index, d.replacedAt)
	}
	if !r.isDurable(index) {
		r.broken("durable-index", "considers entry %d durable, but its durable log is (%d, %d] and ends in term %d",
			index, d.log.Base, d.log.Last, d.log.LastTerm())
	}
}

// isDurable reports whether the disk has the log up to an index.
func (r *replica) isDurable(index uint64) bool {
	term, known := r.log.TermAt(index)
	return index <= r.disk.log.Base || index <= r.disk.log.Last && (!known || r.disk.log.Has(index, term))
}

// checkDurable checks that a message states nothing that is not durable (RAFT-8).
func (r *replica) checkDurable(m *raft.Message) {
	hard := &r.disk.state
	switch {
	case m.Reject:
	case m.Type == raft.MsgVote && (hard.Term != m.Term || hard.Vote != m.From),
		m.Type == raft.MsgVoteResp && (hard.Term != m.Term || hard.Vote != m.To):
		r.broken("vote-not-durable", "sends a %v of term %d to replica %d, but its disk has a vote for %d in term %d",
			names[m.Type], m.Term, m.To, hard.Vote, hard.Term)
	case m.Type == raft.MsgAppendResp && (hard.Term != m.Term || !r.isDurable(m.LogIndex)):
		r.broken("acknowledgement-not-durable", "acknowledges entry %d in term %d, but its disk has term %d and the log (%d, %d]",
			m.LogIndex, m.Term, hard.Term, r.disk.log.Base, r.disk.log.Last)
	}
}
