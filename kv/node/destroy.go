package node

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Destroy removes a replica that has left its group permanently (NODE-11). The replica is stopped
// at once. When its jobs have ended, a tombstone is written so that it can never act again, and
// then its data is deleted from the engine. After a crash, the next start completes the deletion.
func (l *lifecycle) Destroy(group raft.GroupID, id raft.ReplicaID) {
	g := l.groups.get(group)
	if g == nil || g.replica == nil || g.replica.ID() != id || g.starting != 0 || g.deleting {
		return
	}
	g.replica.Stop()
	g.pendingDestroy = id
	l.groups.touch(g)
}

// continueDestroy writes the tombstone of a replica once its jobs have ended.
func (l *lifecycle) continueDestroy(g *group) {
	if g.pendingDestroy == 0 || g.deleting || g.starting != 0 {
		return
	}
	if g.replica == nil || g.replica.ID() != g.pendingDestroy {
		g.pendingDestroy = 0 // Another replica has replaced it.
		return
	}
	if !g.replica.Idle() {
		return
	}
	g.deleting = true
	l.commit.addTombstone(g.id, g.pendingDestroy)
	l.commit.onDurable(func() {
		g.replica, g.pendingDestroy = nil, 0
		l.groups.touch(g)
		l.deps.Host.Submit(env.LaneSnapshot, &deleteJob{engine: l.deps.Engine, run: l.run, group: g})
	})
}

// deleteJob deletes the data of a destroyed replica.
type deleteJob struct {
	engine env.Engine
	run    *runState
	group  *group
	err    error
}

// Run implements env.Job.
func (j *deleteJob) Run() { j.err = deleteData(j.engine, j.group.id) }

// Done implements env.Job.
func (j *deleteJob) Done() {
	j.group.deleting = false
	if j.err != nil {
		j.run.Fail(fmt.Errorf("partition %d: deleting the data of a removed replica: %w; the node stops serving", j.group.id, j.err))
	}
}

func deleteData(engine env.Engine, id raft.GroupID) error {
	b := engine.NewBatch()
	b.DeleteRange(machine.Span(id))
	return engine.Apply(b)
}

// deleteRemains completes the deletion of a destroyed replica after a crash.
func (l *lifecycle) deleteRemains(id raft.GroupID) error {
	lo, hi := machine.Span(id)
	remains := false
	err := l.deps.Engine.Scan(lo, hi, func(_, _ []byte) bool {
		remains = true
		return false
	})
	if err == nil && remains {
		err = deleteData(l.deps.Engine, id)
	}
	if err != nil {
		return fmt.Errorf("partition %d: deleting the data of a removed replica: %w", id, err)
	}
	return nil
}
