package raft

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/progress"
)

// Errors of ProposeChange, besides ErrNotLeader and ErrTransferring.
var (
	// ErrChangePending: nothing was appended; one change at a time, and none before this leader has
	// committed an entry of its term.
	ErrChangePending = errors.New(
		"raft: another configuration change is in progress, or the leader is new; nothing was appended, try again shortly")
	// ErrNotCaughtUp: nothing was appended; as a voter the learner would hold up the group.
	ErrNotCaughtUp = errors.New("raft: the learner has not caught up with the log; nothing was appended, try again later")
	// ErrBadChange: nothing was appended; it wraps the reason.
	ErrBadChange = errors.New("raft: invalid configuration change; nothing was appended")
)

// configEntry is a configuration in the log, with the index of its entry.
type configEntry struct {
	index  uint64
	data   []byte
	config confchange.Config
}

// restoreConfigs returns the configurations of a restored log: the one where the log starts, then
// those of its entries.
func restoreConfigs(cfg *Config, s *Restored) ([]configEntry, error) {
	base := configEntry{index: s.SnapIndex}
	if s.SnapIndex == 0 {
		base.config = cfg.initial()
		if len(cfg.Voters) > 0 {
			base.data = base.config.Append(nil)
		}
	} else if err := base.decode(s.SnapConfig); err != nil {
		return nil, fmt.Errorf("raft: restored: the configuration at index %d, where the log starts: %w", s.SnapIndex, err)
	}
	configs := []configEntry{base}
	for _, e := range s.Configs {
		next := configEntry{index: e.Index}
		if e.Index <= configs[len(configs)-1].index || e.Index > s.LastIndex {
			return nil, fmt.Errorf("raft: restored: a configuration at index %d of a log (%d, %d], after one at %d",
				e.Index, s.SnapIndex, s.LastIndex, configs[len(configs)-1].index)
		}
		if err := next.decode(e.Data); err != nil {
			return nil, fmt.Errorf("raft: restored: the configuration of entry %d: %w", e.Index, err)
		}
		configs = append(configs, next)
	}
	return configs, s.validateConfigs()
}

// validateConfigs compares the configurations with the entries in memory.
func (s *Restored) validateConfigs() error {
	for i := range s.Tail {
		e := &s.Tail[i]
		if e.Kind == EntryConfig && !slices.ContainsFunc(s.Configs, func(c ConfigEntry) bool {
			return c.Index == e.Index && bytes.Equal(c.Data, e.Data)
		}) {
			return fmt.Errorf("raft: restored: entry %d is a configuration that is missing in Configs", e.Index)
		}
	}
	return nil
}

func (c *configEntry) decode(data []byte) (err error) {
	c.data = data
	c.config, err = confchange.Decode(data)
	return err
}

// latest is the configuration in effect: the newest one in the log, committed or not (§6).
func (r *Raft) latest() *configEntry { return &r.configs[len(r.configs)-1] }

// configAt is the configuration in effect at an index of the log.
func (r *Raft) configAt(index uint64) *configEntry {
	i := len(r.configs) - 1
	for i > 0 && r.configs[i].index > index {
		i--
	}
	return &r.configs[i]
}

// Configuration returns the configuration in effect: the newest one in the log, committed or not
// (§6). It is empty on a replica that was added later and has not received one yet.
func (r *Raft) Configuration() confchange.Config { return r.latest().config }

// ConfigIndex returns the index of the entry with the configuration in effect, 0 for the initial
// one. If that entry is compacted, it is where the log starts (FirstIndex - 1).
func (r *Raft) ConfigIndex() uint64 { return r.latest().index }

// CommittedConfiguration returns the newest committed configuration.
func (r *Raft) CommittedConfiguration() confchange.Config { return r.configAt(r.commit).config }

// mayLead reports whether this replica is a voter of the newest committed configuration or of a
// later one. One that lost its vote by an uncommitted configuration may be the only one that can be
// elected, because it alone has that configuration (dissertation §4.2.2).
func (r *Raft) mayLead() bool {
	if r.config.Contains(uint64(r.id)) {
		return true
	}
	for i := len(r.configs) - 1; i >= 0; i-- {
		if r.configs[i].config.IsVoter(uint64(r.id)) {
			return true
		}
		if r.configs[i].index <= r.commit {
			break
		}
	}
	return false
}

// ProposeChange has the leader append the changed configuration, which takes effect at once. If the
// voters change it is a joint configuration, which the leader leaves by itself once it is
// committed. The change is complete when a configuration that is not joint is committed at or after
// index, and lost if another entry is committed at index.
//
// Errors: ErrNotLeader, ErrTransferring, ErrChangePending, ErrNotCaughtUp for a learner that cannot
// be promoted yet (CaughtUp), ErrBadChange.
func (r *Raft) ProposeChange(now time.Duration, changes []confchange.Change) (index, term uint64, err error) {
	r.advance(now)
	r.noteActivity()
	switch {
	case r.role != Leader:
		return 0, 0, ErrNotLeader
	case r.leading.transfer.to != 0:
		return 0, 0, ErrTransferring
	case !r.committedInTerm() || r.ConfigIndex() > r.commit || r.latest().config.Joint():
		return 0, 0, ErrChangePending
	}
	next, err := r.latest().config.Apply(changes)
	if err != nil {
		return 0, 0, fmt.Errorf("%w: %w", ErrBadChange, err)
	}
	for _, c := range changes {
		if c.Kind == confchange.Promote && !r.CaughtUp(ReplicaID(c.Member.ID)) {
			return 0, 0, fmt.Errorf("%w: replica %d", ErrNotCaughtUp, c.Member.ID)
		}
	}
	return r.appendConfig(next), r.term, nil
}

// appendConfig appends a configuration to the leader's log. With the new quorum, known progress may
// suffice to commit entries and to grant reads (mutant LIVE-08).
func (r *Raft) appendConfig(c confchange.Config) uint64 {
	e := Entry{Index: r.log.last + 1, Term: r.term, Kind: EntryConfig, Data: c.Append(nil)}
	r.appendOwn([]Entry{e})
	r.configs = append(r.configs, configEntry{index: e.Index, data: e.Data, config: c})
	r.configure()
	r.maybeCommit()
	if r.role == Leader {
		r.confirmReads()
	}
	return e.Index
}

// pushConfigs adds the configurations among appended entries and reports whether there were any.
func (r *Raft) pushConfigs(entries []Entry) bool {
	pushed := false
	for i := range entries {
		if e := &entries[i]; e.Kind == EntryConfig {
			c := configEntry{index: e.Index}
			if err := c.decode(e.Data); err != nil {
				panic(fmt.Sprintf("raft: group %d: configuration entry %d, which was checked on arrival: %v", r.cfg.Group, e.Index, err))
			}
			r.configs = append(r.configs, c)
			pushed = true
		}
	}
	return pushed
}

// popConfigs removes the configurations of the entries from index on and reports whether there were
// any.
func (r *Raft) popConfigs(index uint64) bool {
	n := len(r.configs)
	for n > 1 && r.configs[n-1].index >= index {
		n--
	}
	popped := n < len(r.configs)
	clear(r.configs[n:])
	r.configs = r.configs[:n]
	return popped
}

// rebaseConfigs removes the configurations before index, where the log now starts with base.
func (r *Raft) rebaseConfigs(index uint64, base configEntry) {
	n := 0
	for n < len(r.configs) && r.configs[n].index <= index {
		n++
	}
	r.configs = slices.Insert(slices.Delete(r.configs, 0, n), 0, base)
}

// configure applies the newest configuration of the log. Peers that stay keep their progress.
func (r *Raft) configure() {
	c := r.latest().config
	peers := make([]peer, 0, len(c.Members))
	for i := range c.Members {
		m := &c.Members[i]
		if ReplicaID(m.ID) == r.id {
			continue
		}
		p := r.freshPeer(ReplicaID(m.ID))
		if known := r.peer(p.id); known != nil {
			p = *known
		}
		p.voter, p.join = m.Voter || m.Outgoing, 0
		if m.Learner {
			p.join = m.Store
		}
		peers = append(peers, p)
	}
	for i := range r.peers {
		if _, stays := c.Member(uint64(r.peers[i].id)); !stays {
			r.cancelSnapshot(&r.peers[i])
		}
	}
	r.peers = peers
	r.config = c.Quorum()
	r.transitional = c.Joint() || !r.config.Contains(uint64(r.id))
	r.configChanged = true
}

// freshPeer is the initial state of a peer for a new leader, or of a new member (§5.3).
func (r *Raft) freshPeer(id ReplicaID) peer {
	return peer{
		id: id, lastContact: r.now, stall: stall{timed: r.leading.timed},
		progress: progress.New(r.log.last+1, r.cfg.limits()), catchUp: catchUp{target: r.log.last, began: r.now},
	}
}

// completeConfigChange makes a leader act on a committed configuration: it leaves a joint one, also
// of an earlier leader (§6, mutant MEMB-08), and steps down if it is no longer a voter (§6,
// dissertation §4.2.2). Until then it leads without counting itself.
func (r *Raft) completeConfigChange() {
	c := r.latest()
	if !r.transitional || c.index > r.commit || !r.committedInTerm() {
		return
	}
	switch {
	case c.config.Joint():
		r.appendConfig(c.config.Leave())
	case !r.config.Contains(uint64(r.id)):
		r.transferAway()
	}
}

// catchUp measures in rounds whether a learner keeps pace with the log (dissertation §4.2.1). A
// round replicates what the log held when it began.
type catchUp struct {
	// target ends the current round, 0 if there is nothing to replicate; began is when it started.
	target uint64
	began  time.Duration
	// fast: the newest complete round took less than a ResponseTimeout.
	fast bool
}

// observe updates the round with the learner's match index.
func (c *catchUp) observe(match, last uint64, now, limit time.Duration) {
	if match < c.target {
		return
	}
	switch {
	case c.target != 0:
		c.fast = now-c.began < limit
	case match == last:
		c.fast = true
	}
	c.target, c.began = 0, now
	if match < last {
		c.target = last
	}
}

// CaughtUp reports whether a learner may become a voter, as seen by this leader: its last round of
// catching up took less than a ResponseTimeout, as did the current one so far, and it responded
// within one (dissertation §4.2.1).
func (r *Raft) CaughtUp(id ReplicaID) bool {
	p := r.peer(id)
	if r.role != Leader || p == nil || p.voter {
		return false
	}
	limit := r.ResponseTimeout()
	return p.catchUp.fast && r.sinceHeard(p) < limit && (p.catchUp.target == 0 || r.now-p.catchUp.began < limit)
}

// A replica that was removed while it was partitioned gets no log entries that tell it. It would
// request votes forever and never win (dissertation §4.2.3), so it is told (MsgRemoved).

// excludes reports whether the replica was permanently removed, with the index of the configuration
// that shows it: the committed one lacks it, though it is no older than the replica. Ids are never
// reused (CONF-4), so no later configuration has it either.
func (r *Raft) excludes(id ReplicaID) (uint64, bool) {
	c := r.configAt(r.commit)
	_, member := c.config.Member(uint64(id))
	if len(c.config.Members) == 0 || id.Generation() > c.config.Generation || member {
		return 0, false
	}
	return c.index, true
}

// notifyRemoved answers a removed replica's request for a vote, of whatever term.
func (r *Raft) notifyRemoved(m *Message) bool {
	if m.Type != MsgVote && m.Type != MsgPreVote {
		return false
	}
	index, out := r.excludes(m.From)
	if out {
		r.send(Message{Type: MsgRemoved, To: m.From, Term: max(1, r.term), LogIndex: index})
	}
	return out
}

// onRemoved stops this replica from ever campaigning again.
func (r *Raft) onRemoved(*Message) {
	r.removed = true
	if r.role == PreCandidate || r.role == Candidate {
		r.becomeFollower(r.term)
	}
}

// promotable reports whether this replica may campaign: it is a voter (mutant ELEC-16) and was not
// removed.
func (r *Raft) promotable() bool { return !r.removed && r.mayLead() }
