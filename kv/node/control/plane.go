package control

import (
	"iter"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// RunState tracks whether the node is still serving.
type RunState interface {
	// Stopped reports whether the node has stopped or failed.
	Stopped() bool
	// StopMessage explains to a client why a stopped node does not serve it.
	StopMessage() string
	// Fail stops the node because of an error.
	Fail(err error)
	// ReadFailed reports an error from reading stored data. It stops the node, unless it is damage.
	ReadFailed(err error)
}

// Replicas gives access to the node's replicas.
type Replicas interface {
	// Replica returns the node's replica of a group, or nil. In an unsharded cluster, group 0
	// stands for TheGroup.
	Replica(id raft.GroupID) *replica.Replica
	// All yields the node's replicas in ascending order of their groups.
	All() iter.Seq[*replica.Replica]
	// Use schedules a replica for the next turn and returns it. Every input to a replica must go
	// through Use (NODE-10).
	Use(r *replica.Replica) *replica.Replica
}

// Lifecycle creates and destroys the node's replicas.
type Lifecycle interface {
	// CreateInitial creates the node's initial replica of a partition, unless the node has ever had
	// a replica of it.
	CreateInitial(p *placement.Partition)
	// Destroy permanently removes a replica, if the node has exactly that replica.
	Destroy(group raft.GroupID, id raft.ReplicaID)
}

// Deps are the collaborators of a Plane.
type Deps struct {
	Host      env.Host
	Engine    env.Engine
	Run       RunState
	Replicas  Replicas
	Lifecycle Lifecycle
	Health    *health.Monitor
	// Gate and Load are described in node.Deps. Both may be nil.
	Gate LevelGate
	Load func() int
}

// local is the view of the local node that all parts of the control plane share.
type local struct {
	cfg      *Config
	host     env.Host
	run      RunState
	replicas Replicas
}

// leading returns the node's replica of a group if it is the leader, and nil otherwise.
func (l *local) leading(g raft.GroupID) *replica.Replica {
	if r := l.replicas.Replica(g); r != nil && r.Raft().Role() == raft.Leader {
		return r
	}
	return nil
}

// announce passes decisions on to the node's log.
func (l *local) announce(decisions ...string) {
	if l.cfg.OnDecision == nil {
		return
	}
	for _, what := range decisions {
		l.cfg.OnDecision(what)
	}
}

// isMember reports whether the node's replica of a group is in a committed configuration.
func (l *local) isMember(g raft.GroupID) bool {
	r := l.replicas.Replica(g)
	return r != nil && r.Raft().CommittedConfiguration().Contains(uint64(r.ID()))
}

// Plane is the control plane of one node. The package comment describes its parts.
type Plane struct {
	Directory *Directory
	Levels    *Levels
	Driver    *Driver
	Agent     *Agent
	Upgrader  *Upgrader
	Rejoiner  *Rejoiner
	Operator  *Operator
	Startup   *Startup
	Isolation *Isolation
	Confirmer *Confirmer
}

// New returns a control plane that starts from the partition table stored in the engine, if any.
func New(cfg Config, deps Deps) (*Plane, error) {
	l := local{cfg: &cfg, host: deps.Host, run: deps.Run, replicas: deps.Replicas}
	dir := &Directory{local: l, leaders: map[raft.GroupID]env.NodeID{}}
	levels := newLevels(l, dir, deps.Gate)
	initial := &initialLevel{local: l, levels: levels, upToDateSince: env.Never}
	dir.awaitsID = initial.awaitsID
	driver := &Driver{local: l, dir: dir, levels: levels, started: deps.Host.Now()}
	agent := &Agent{
		local: l, dir: dir, levels: levels, driver: driver, lifecycle: deps.Lifecycle,
		store:      tableStore{host: deps.Host, run: deps.Run, engine: deps.Engine},
		usage:      newUsage(deps),
		mover:      mover{local: l, dir: dir, levels: levels, driver: driver},
		complaints: complaints{local: l, dir: dir, monitor: deps.Health, suspects: map[env.NodeID]suspect{}},
	}
	driver.onRecords = agent.adopt
	rejoiner := &Rejoiner{local: l, dir: dir, levels: levels}
	return &Plane{
		Directory: dir, Levels: levels, Driver: driver, Agent: agent, Rejoiner: rejoiner,
		Upgrader:  &Upgrader{local: l, dir: dir, levels: levels, driver: driver, initial: initial},
		Operator:  &Operator{local: l, dir: dir, levels: levels, driver: driver},
		Startup:   &Startup{local: l, dir: dir, rejoiner: rejoiner},
		Isolation: &Isolation{local: l, agent: agent, polled: deps.Host.Now()},
		Confirmer: newConfirmer(l, dir, driver),
	}, dir.load(deps.Engine)
}
