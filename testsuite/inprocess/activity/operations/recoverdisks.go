package operations

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/recovery"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// inspectDisk does what `holdfast recover inspect` does.
func inspectDisk(files env.FS) (*recovery.Inspection, error) {
	owner, err := datadir.ReadIdentity(files, inprocess.DataDir)
	if err != nil {
		return nil, err
	}
	log, held, err := wal.OpenReader(files, files.PathJoin(inprocess.DataDir, datadir.WALDir))
	if err != nil {
		return nil, err
	}
	found := &recovery.Found{Owner: owner, Log: held}
	if err := found.ReadRuns(files, inprocess.DataDir); err != nil {
		return nil, err
	}
	engine, err := storage.ReadPebble(files.PathJoin(inprocess.DataDir, datadir.EngineDir), files)
	if err != nil {
		return nil, err
	}
	defer engine.Close()
	if found.States, err = machine.Verify(engine); err != nil {
		return nil, err
	}
	if found.Table, err = control.ReadTable(engine); err != nil {
		return nil, err
	}
	return recovery.Inspect(found, log)
}

// throughJSON returns a value as it is after an operator has passed it on in a file.
func throughJSON[T any](value *T) (*T, error) {
	text, err := json.Marshal(value)
	read := new(T)
	return read, errors.Join(err, json.Unmarshal(text, read))
}

// decide does what `holdfast recover plan` does. The plan is nil if there is nothing to recover.
func (l *lostMajority) decide(survivors []*inprocess.Node) ([]recovery.Inspection, *recovery.Plan) {
	var all []recovery.Inspection
	for _, n := range survivors {
		x, err := inspectDisk(storage.Files(n.Disk.Mount()))
		if err == nil {
			x, err = throughJSON(x)
		}
		if err != nil {
			l.violate("inspect", "the undamaged disk of %v cannot be inspected: %v", n, err)
			return nil, nil
		}
		all = append(all, *x)
	}
	o := recovery.Options{Cluster: recoveredName, Draw: func() uint64 { return l.random.Uint64() | 1 }}
	p, err := recovery.Decide(all, o)
	if err == nil && slices.ContainsFunc(p.Groups, func(g recovery.Group) bool { return g.Empty() }) {
		l.violate("empty", "partitions start empty although the operator has not accepted that: %+v", p.Groups)
	}
	o.AcceptEmpty = true
	if errors.Is(err, recovery.ErrEmpty) {
		p, err = recovery.Decide(all, o)
	}
	if err == nil {
		p, err = throughJSON(p)
	}
	switch {
	case err == nil:
		l.run.Logf("RECOVERING %+v; the survivors had committed %v", p.Groups, l.committed)
		return all, p
	case errors.Is(err, recovery.ErrNotNeeded), errors.Is(err, recovery.ErrEmpty), l.run.Plan.Has(plan.Retire):
		l.run.Logf("there is no recovery: %v", err) // a removed node does not have the users
	default:
		l.violate("plan", "the disks of %v give no plan: %v", survivors, err)
	}
	return nil, nil
}

// convert does what `holdfast recover apply` does on one node, and reports whether it succeeded.
// The first attempts are interrupted, and the machine loses power after the last one.
func (l *lostMajority) convert(ctx context.Context, p *recovery.Plan, n *inprocess.Node) bool {
	now := time.Now()
	// With a wrong clock, nothing is known about the versions of a partition that starts empty.
	if l.random.IntN(4) == 0 && !slices.ContainsFunc(p.Groups, func(g recovery.Group) bool { return g.Empty() }) {
		now = time.Unix(0, 0)
	}
	apply := func(ctx context.Context) error {
		return recovery.Apply(ctx, p, recovery.Paths{
			FS: storage.Files(n.Disk.Mount()), From: inprocess.DataDir, To: recoveredDir, ClusterID: server.ClusterID(p.Cluster), Now: now,
		})
	}
	var err error
	if files := storage.Files(n.Disk.Mount()); l.random.IntN(2) == 0 { // as for a mount point
		err = errors.Join(files.MkdirAll(recoveredDir, 0o700), files.SyncDir(files.PathDir(recoveredDir)))
	}
	for i := l.random.IntN(3); i > 0 && err == nil; i-- {
		err = l.interrupt(ctx, n, apply)
	}
	if err == nil {
		err = apply(ctx)
	}
	if err == nil || errors.Is(err, recovery.ErrDone) {
		n.PowerLoss()
		if err = apply(ctx); errors.Is(err, recovery.ErrDone) {
			return true
		} else if err == nil {
			err = errors.New("a power loss has undone it")
		}
	}
	if ctx.Err() == nil {
		l.violate("apply", "applying the plan on %v: %v", n, err)
	}
	return false
}

// interrupt cancels an attempt, or cuts the power, before one of its syncs or renames.
func (l *lostMajority) interrupt(run context.Context, n *inprocess.Node, apply func(context.Context) error) error {
	ctx, cancel := context.WithCancel(run)
	defer cancel()
	on, most := memfs.OpSync|memfs.OpSyncDir, int64(40)
	if l.random.IntN(2) == 0 { // the last renames publish the directory
		on, most = memfs.OpRename, 10
	}
	var left atomic.Int64
	left.Store(1 + l.random.Int64N(most))
	powerLoss := l.random.IntN(4) > 0
	defer n.Disk.AddHook(func(op memfs.Op, name string) error {
		if op&on != 0 && left.Add(-1) == 0 {
			l.run.Logf("%v: the recovery is interrupted at %s, power loss: %t", n, name, powerLoss)
			l.run.Count("recoveries interrupted", 1)
			cancel()
			if powerLoss {
				n.Disk.PowerLoss()
			}
		}
		return nil
	})()
	if err := apply(ctx); ctx.Err() == nil && !errors.Is(err, recovery.ErrDone) {
		return err
	}
	return nil
}
