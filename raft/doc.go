// Package raft is the consensus core of one Raft group as a pure state machine: no goroutines, no
// clock, no I/O, no global randomness. It follows "In Search of an Understandable Consensus
// Algorithm (Extended Version)" (cited as §n) and Ongaro's dissertation (cited as "dissertation
// §n").
//
// The shell that owns a Raft value calls it from one goroutine. After any number of inputs it takes
// one Output, so that proposals, acknowledgements and messages are batched:
//
//	r, err := raft.New(cfg, restored, now)
//	for {
//		select {
//		case <-until(r.Deadline()):
//			r.Tick(now())
//		case m := <-received:
//			r.Receive(now(), m)
//		case commands := <-proposed:
//			first, term, err := r.Propose(now(), commands) // entries first, first+1, ...
//		case id := <-reads:
//			r.Read(now(), id) // on any replica
//		case seq := <-written:
//			r.Persisted(seq)
//		case <-refused:
//			r.SuspectLeader(now(), heard) // the leader's address refuses connections
//		}
//		out := r.Output()
//		send(out.Messages)
//		if out.HasPersist {
//			write(out.Persist) // in the background; its Seq then goes to written
//		}
//		for r.Applied() < r.Applicable() {
//			// If not ok, read them from disk.
//			entries, ok := r.Slice(r.Applied()+1, r.Applicable(), maxBytes)
//			apply(entries)
//			r.SetApplied(entries[len(entries)-1].Index)
//		}
//		serve(out.Reads) // each once its index is applied
//	}
//
// Time is an input: now is monotonic, in nanoseconds from any origin. An idle group needs no calls
// before Deadline.
//
// # Durability
//
// Writes are asynchronous. A message that states something durable (a granted vote, a candidate's
// vote request, an append acknowledgement) stays in the core until Persisted reports the write it
// depends on; Output only has messages that may be sent at once. A leader replicates entries while
// its own disk still writes them, but counts itself only up to its durable index (dissertation
// §10.2.1).
//
// # Behaviour
//
//   - Followers learn the commit index with the next append, heartbeat or read index. A heartbeat
//     is answered at once and states nothing durable; an append when it is durable, with one
//     response for all before it.
//   - A follower without progress between two timed rounds is probed with an empty append.
//   - A leader whose disk completes no write for ten election timeouts steps down; such a replica
//     does not campaign either.
//   - Entries that are not in memory are requested from the shell, one Fetch per follower at a
//     time. Each must be answered.
//   - Any replica serves reads: a leader confirms them by a round, or with Config.LeaseReads by a
//     lease (lease.go); a follower gets the index from its leader, which needs no round if the two
//     are a quorum.
//   - During a leadership transfer (Transfer) the leader takes no proposals.
//   - A replica that requests votes though the committed configuration excludes it is told so, and
//     never campaigns again (Status.Removed).
//
// # Suspicion
//
// A shell that learns that the process of a leader has probably ended calls SuspectLeader on the
// followers. They elect a new leader without waiting for the election timeout (suspect.go). If the
// leader lives, they hear it first, and nothing happens.
//
// # Membership
//
// An EntryConfig entry has a whole configuration (package confchange). The newest one in the log is
// in effect, committed or not; a truncation reverts it. Voters change by a joint configuration,
// which the leader leaves once it is committed (§6). There is one change at a time, and none before
// the leader has committed an entry of its term. Learners get the log but do not count; they are
// promoted only when they keep pace (CaughtUp). Requests are answered whoever sends them, responses
// only count from members (dissertation §4.1). Only voters campaign, including one that lost its
// vote by an uncommitted configuration: it may be the only one that can be elected (dissertation
// §4.2.2). A leader without a vote leads, without counting itself, until that configuration is
// committed.
//
// # Snapshots
//
// There is no snapshot file: the state machine's state is the snapshot. The shell compacts the log
// up to what the state machine holds durably (Compact), and sends its state to the followers that
// need it (Output.Snapshots, SnapshotEnded). On the receiver the shell first replaces the state
// machine, durably, and then calls Restore; the log's mark follows with the next write
// (Persist.Mark), and then the acknowledgement. After a crash in between, the state machine's own
// record stands for the mark, whose term counts as seen. A snapshot may be from a leader whose term
// this replica does not know: an acknowledgement of its last index has that entry's term, for the
// leader to compare. It may even replace entries that this replica has acknowledged, since those
// can never be committed.
//
// # Quiescence
//
// With Config.QuiesceAfter an idle group quiesces: no messages, no deadlines. Its leader initiates
// that when all members have its whole log; any input on any member ends it (quiesce.go). Meanwhile
// nobody in the group notices the loss of a node: the shell must, and call Wake. Neither safety nor
// leases depend on that, and what the shell misses only lasts until the next request to the group.
//
// # Specification
//
// spec/raft.spec specifies this protocol and has the proof of its safety. Through Config.Observer,
// tests check each step of the core against it.
//
// # Invariants
//
// (*Raft).CheckInvariants checks them, after every step in tests and simulation.
//
//	RAFT-1  Term, commit index and acknowledged indexes never go back (Figure 2).
//	RAFT-2  At most one vote per term; Vote changes only together with Term or from none.
//	RAFT-3  applied <= Applicable <= last index; Applicable = min(commit, durable), or the start of
//	        the log if a snapshot moved that ahead of what is durable.
//	RAFT-4  Terms in the log never decrease with the index; no entry's term is above Term.
//	RAFT-5  Leader: it appended every entry of its term itself, its log is append-only (§5.3), match
//	        <= own last index for every follower, and match[self] = durable.
//	RAFT-6  Leader: commit only moves to an index whose entry has the leader's own term and that a
//	        quorum of the configuration holds durably, of a joint one a quorum of each half (§5.4.2,
//	        §6).
//	RAFT-7  progress: next > match; in-flight within bounds; probe state sends one append at a time.
//	RAFT-8  A message that is sent never states more than is durable.
//	RAFT-9  A committed entry is never truncated.
//	RAFT-10 A read is granted only by a leader that committed an entry of its term, at an index >=
//	        its commit index at arrival, after a quorum echoed a later round, or had no newer term
//	        when it was asked later or passed the read on, or while it holds a lease; or by a
//	        follower at such an index of its leader. Pending reads are bounded, and none waits where
//	        no leader is known.
//	RAFT-11 Only a leader transfers its leadership, to another replica, for at most one
//	        ResponseTimeout.
//	RAFT-12 A leader that sent MsgTimeoutNow holds no lease for the rest of its term.
//	RAFT-13 The configuration in effect comes from the newest configuration entry in the log, or the
//	        one where the log starts; the peers are its other members.
//	RAFT-14 A leader has at most one uncommitted configuration of its own. Voters change only by a
//	        joint configuration (CONF-5).
//	RAFT-15 The log never starts beyond what is applied. The shell was asked exactly once to send a
//	        snapshot to a follower in progress state Snapshot, and only by a leader.
//	RAFT-16 Only voters of the newest committed configuration or a later one campaign. A leader
//	        leaves a joint configuration as soon as it is committed, and steps down as soon as one
//	        without its vote is.
//	RAFT-17 A replica is quiescent only with its whole log committed and durable, as are its term
//	        and vote; with no pending read, response or deadline; as a follower that knows its
//	        leader, or as a leader that has committed an entry of its term, with no transfer or
//	        joint configuration in progress, whose members all acknowledged its whole log. Term,
//	        leader, log and commit index do not change meanwhile.
//	RAFT-18 A quiescent leader holds no lease, and gets one later only by a round that began after
//	        that.
//	RAFT-19 A follower puts off its election only when it hears from its leader, installs a
//	        snapshot, wakes or grants a vote (§5.2), not when it rejects a candidate or grants a
//	        pre-vote.
//	RAFT-20 A follower commits only what it knows to equal its leader's log (§5.3).
//	RAFT-21 A suspicion (SuspectLeader) ends with the next message of the leader. It has no effect
//	        before the leader is late with a heartbeat, and never while this replica may back a
//	        lease.
//	RAFT-22 The timeout of an election doubles, up to 16 times ElectionTimeout, with each term that
//	        finds no leader and each pre-vote that is granted too late. A leader resets it. Neither
//	        the detection of a silent leader nor a lease depends on it (timeouts.go).
package raft
