package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// ChangeKind is the type of a Change.
type ChangeKind uint8

const (
	// AddNode adds a replica on a node as a learner, which becomes a voter once it has caught up
	// unless Change.Learner is set.
	AddNode ChangeKind = iota + 1
	// RemoveNode removes the node's replica.
	RemoveNode
	// PromoteNode makes a learner a voter once it has caught up.
	PromoteNode
	// DemoteNode makes a voter a learner.
	DemoteNode
	// SetPriority sets the node's priority as leader.
	SetPriority
)

// Change is a change of a partition's configuration that an operator requests. It names the target
// state, not the step, so it may be repeated until it is done.
type Change struct {
	Kind ChangeKind
	Node env.NodeID
	// Address and Store are those of an added node; Learner: it stays a learner.
	Address string
	Store   uint64
	Learner bool
	// Priority is that of AddNode and SetPriority.
	Priority uint8
}

// ErrRefused is returned for a change that is not possible.
var ErrRefused = errors.New("the change is refused")

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

// Change advances the configuration towards the target state, and reports whether that is reached.
// Errors: ErrRefused, raft.ErrNotLeader, or temporary ones of raft.ProposeChange.
func (r *Replica) Change(now env.Instant, ch Change) (done bool, err error) {
	if r.stopped || r.raft.Role() != raft.Leader {
		return false, raft.ErrNotLeader
	}
	config := r.raft.Configuration()
	step, err := r.step(&config, &ch)
	if err != nil {
		return false, err
	}
	settled := !config.Joint() && r.raft.ConfigIndex() <= r.raft.Commit()
	if step == nil {
		return settled && reached(&config, &ch), nil
	}
	if !settled {
		return false, raft.ErrChangePending
	}
	if was, _ := config.Member(step.Member.ID); step.Member.Promote && !was.Promote && voters(&config) >= confchange.MaxVoters {
		return false, refused("there are %d voters already, including learners to be promoted, which is the maximum: remove one "+
			"first, or add the node as a learner", confchange.MaxVoters)
	}
	_, _, err = r.raft.ProposeChange(time.Duration(now), []confchange.Change{*step})
	if errors.Is(err, raft.ErrBadChange) {
		return false, refused("%v", err)
	}
	return false, err
}

// voters counts the voters and the learners that will be promoted.
func voters(config *confchange.Config) (n int) {
	for i := range config.Members {
		if m := &config.Members[i]; m.Voter || m.Promote {
			n++
		}
	}
	return n
}

// reached reports whether nothing is left to do, not even for the leader's duties.
func reached(config *confchange.Config, ch *Change) bool {
	m, ok := config.OnNode(uint64(ch.Node))
	switch ch.Kind {
	case RemoveNode:
		return !ok
	case AddNode:
		return ok && (m.Voter || ch.Learner)
	case PromoteNode:
		return ok && m.Voter
	}
	return true
}

// step returns the next change towards the target state, nil if there is none to propose.
func (r *Replica) step(config *confchange.Config, ch *Change) (*confchange.Change, error) {
	m, ok := config.OnNode(uint64(ch.Node))
	if !ok && ch.Kind != AddNode {
		if ch.Kind == RemoveNode {
			return nil, nil
		}
		return nil, refused("node %d is not a member", ch.Node)
	}
	switch ch.Kind {
	case AddNode:
		return addStep(config, m, ok, ch)
	case RemoveNode:
		if m.Outgoing && !m.Voter && !m.Learner {
			return nil, nil // it is being removed
		}
		if m.Voter && len(config.Quorum().Voters()) == 1 {
			return nil, refused("node %d is the only voter", ch.Node)
		}
		return &confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}}, nil
	case PromoteNode:
		if m.Voter || m.Promote {
			return nil, nil
		}
		m.Promote = true
		return &confchange.Change{Kind: confchange.Update, Member: m}, nil
	case DemoteNode:
		if m.Learner && !m.Promote {
			return nil, nil
		}
		if m.Learner {
			m.Promote = false
			return &confchange.Change{Kind: confchange.Update, Member: m}, nil
		}
		return &confchange.Change{Kind: confchange.Demote, Member: confchange.Member{ID: m.ID}}, nil
	case SetPriority:
		if m.Priority == ch.Priority {
			return nil, nil
		}
		m.Priority = ch.Priority
		return &confchange.Change{Kind: confchange.Update, Member: m}, nil
	}
	return nil, refused("unknown change kind %d", ch.Kind)
}

func addStep(config *confchange.Config, m confchange.Member, ok bool, ch *Change) (*confchange.Change, error) {
	switch {
	case ok && m.Store != ch.Store:
		return nil, refused("node %d is already a member with another data directory: remove it first, or start it "+
			"with its old data", ch.Node)
	case ok && m.Voter && ch.Learner:
		return nil, refused("node %d is already a voter: demote it to make it a learner", ch.Node)
	case ok:
		return keepStep(m, ch), nil
	case ch.Node == 0 || ch.Address == "" || ch.Store == 0:
		return nil, refused("a new node needs an id, an address and the number of its log")
	}
	id := raft.MakeReplicaID(uint64(ch.Node), config.Generation+1)
	return &confchange.Change{Kind: confchange.AddLearner, Member: confchange.Member{
		ID: uint64(id), Learner: true, Promote: !ch.Learner, Store: ch.Store, Priority: ch.Priority, Info: ch.Address,
	}}, nil
}

// keepStep updates an existing member to what AddNode requests, nil if it is up to date.
func keepStep(m confchange.Member, ch *Change) *confchange.Change {
	is := m
	if m.Learner && !m.Outgoing {
		m.Promote = !ch.Learner
	}
	if ch.Address != "" {
		m.Info = ch.Address
	}
	if m == is {
		return nil
	}
	return &confchange.Change{Kind: confchange.Update, Member: m}
}

// SetAddresses adds missing addresses to the configuration, if this replica leads.
func (r *Replica) SetAddresses(now env.Instant, known func(env.NodeID) string) {
	config := r.raft.Configuration()
	var changes []confchange.Change
	for _, m := range config.Members {
		if m.Info != "" {
			continue
		}
		if m.Info = known(env.NodeID(raft.ReplicaID(m.ID).Node())); m.Info != "" {
			changes = append(changes, confchange.Change{Kind: confchange.Update, Member: m})
		}
	}
	if len(changes) > 0 && !r.stopped {
		// An error only means that it is too early; the node tries again.
		_, _, _ = r.raft.ProposeChange(time.Duration(now), changes)
	}
}

// answers reports whether a replica responded recently, so its data is not lost. In a quiescent
// group all did.
func (r *Replica) isActive(id raft.ReplicaID) bool {
	if r.raft.Quiescent() {
		return true
	}
	for _, p := range r.raft.Status().Peers {
		if p.ID == id {
			return p.SinceHeard < r.cfg.Raft.ElectionTimeout
		}
	}
	return false
}

// Rejoin replaces the replica of a node that lost its data by a new one for its current store. The
// node itself requests it repeatedly. Only members are replaced, so a node that an operator removed
// does not return.
func (r *Replica) Rejoin(now env.Instant, node env.NodeID, store uint64, address string) {
	if r.stopped || r.raft.Role() != raft.Leader || store == 0 {
		return
	}
	config := r.raft.Configuration()
	old, ok := config.OnNode(uint64(node))
	if !ok || old.Store == store || raft.ReplicaID(old.ID) == r.ID() || r.isActive(raft.ReplicaID(old.ID)) {
		return
	}
	if address == "" {
		address = old.Info
	}
	id := raft.MakeReplicaID(uint64(node), config.Generation+1)
	// An error only means that it is too early; the node asks again.
	_, _, _ = r.raft.ProposeChange(time.Duration(now), []confchange.Change{
		{Kind: confchange.Remove, Member: confchange.Member{ID: old.ID}},
		{Kind: confchange.AddLearner, Member: confchange.Member{
			ID: uint64(id), Learner: true, Promote: old.Voter || old.Promote, Store: store, Priority: old.Priority, Info: address,
		}},
	})
}

// Transfer transfers the leadership to a node's replica, or to the best voter if node is 0. Errors:
// ErrRefused, or those of raft.Transfer.
func (r *Replica) Transfer(now env.Instant, node env.NodeID) error {
	if r.stopped || r.raft.Role() != raft.Leader {
		return raft.ErrNotLeader // and its configuration may be outdated
	}
	to := raft.ReplicaID(0)
	if node != 0 {
		config := r.raft.Configuration()
		m, ok := config.OnNode(uint64(node))
		if !ok {
			return refused("node %d is not a member", node)
		}
		to = raft.ReplicaID(m.ID)
	}
	return r.raft.Transfer(time.Duration(now), to)
}

// duties are what a leader does by itself about the membership. They only depend on the
// configuration, so a new leader continues them.
type duties struct {
	next env.Instant
	// transfer is when leadership may be offered to a preferred voter again.
	transfer env.Instant
}

// transferPause times ElectionTimeout is the time between two such offers.
const transferPause = 20

// perform promotes a learner that has caught up and should be a voter, or transfers the leadership
// to a voter with a higher priority.
func (r *Replica) perform(now env.Instant) {
	if r.raft.Role() != raft.Leader || now < r.duties.next {
		return
	}
	r.duties.next = now.Add(r.cfg.Raft.ElectionTimeout / 2)
	config := r.raft.Configuration()
	if config.Joint() || r.raft.ConfigIndex() > r.raft.Commit() || r.raft.Transferring() != 0 {
		return
	}
	for i := range config.Members {
		m := &config.Members[i]
		if m.Learner && m.Promote && r.raft.CaughtUp(raft.ReplicaID(m.ID)) {
			change := confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}}
			// A refused change is retried in the next round, and does not block the others.
			if _, _, err := r.raft.ProposeChange(time.Duration(now), []confchange.Change{change}); err == nil {
				return
			}
		}
	}
	r.offerLeadership(now, &config)
}

// offerLeadership transfers the leadership to an up-to-date voter of a higher priority.
func (r *Replica) offerLeadership(now env.Instant, config *confchange.Config) {
	own, ok := config.Member(uint64(r.ID()))
	preferred := func(m confchange.Member) bool { return m.Voter && m.Priority > own.Priority }
	if !ok || now < r.duties.transfer || !slices.ContainsFunc(config.Members, preferred) {
		return
	}
	best, highest := raft.ReplicaID(0), own.Priority
	for _, p := range r.raft.Status().Peers {
		m, ok := config.Member(uint64(p.ID))
		if ok && m.Voter && m.Priority > highest && p.SinceHeard < r.cfg.Raft.ElectionTimeout && p.Match >= r.raft.Commit() {
			best, highest = p.ID, m.Priority
		}
	}
	if best == 0 {
		return
	}
	r.duties.transfer = now.Add(transferPause * r.cfg.Raft.ElectionTimeout)
	_ = r.raft.Transfer(time.Duration(now), best) // refused: tried again after the pause
}

// HandOver transfers the leadership to the best other voter, if this replica leads. It reports
// whether a transfer is in progress.
func (r *Replica) HandOver(now env.Instant) bool {
	if r.stopped || r.raft.Role() != raft.Leader {
		return false
	}
	return r.raft.Transferring() != 0 || r.raft.Transfer(time.Duration(now), 0) == nil
}
