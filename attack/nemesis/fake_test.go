package nemesis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// fake is a cluster without processes. Like a real one, it rejects calls that do not fit the state
// of a node.
type fake struct {
	nodes        int
	down, paused map[uint64]bool
	clientPaused bool
	broken       map[uint64]bool
	// delays has the delay of the syncs of each node.
	delays map[uint64]time.Duration
	// offset is the most recent shift of a clock.
	offset  time.Duration
	reads   int64
	rules   map[relay.Link]relay.Rule
	effects map[relay.Link]relay.Effects
	// idle is set if there is no traffic, no data, and no client that can be paused.
	idle bool
	// before is called at the start of each operation, and may make it fail.
	before func(op string, id uint64) error
	calls  []string
}

func newFake(nodes int) *fake {
	return &fake{nodes: nodes, delays: map[uint64]time.Duration{}, down: map[uint64]bool{}, paused: map[uint64]bool{}, broken: map[uint64]bool{}, effects: map[relay.Link]relay.Effects{}}
}

func (f *fake) target() Target {
	return Target{Nodes: f, Network: f, Power: f, Disks: f, Clients: f, DiskErrors: f, Clocks: f, Syncs: f, Load: f, Operator: f}
}

func (f *fake) healthy() bool {
	return len(f.down) == 0 && len(f.paused) == 0 && len(f.rules) == 0 && !f.clientPaused && len(f.broken) == 0 && f.offset == 0 && len(f.delays) == 0
}

func (f *fake) call(op string, id uint64, down bool) error {
	f.calls = append(f.calls, fmt.Sprint(op, " ", id))
	if f.before != nil {
		if err := f.before(op, id); err != nil {
			return err
		}
	}
	if f.down[id] != down {
		return fmt.Errorf("%s does not fit the state of node %d", op, id)
	}
	return nil
}

func (f *fake) exit(id uint64) {
	f.down[id] = true
	delete(f.paused, id)
}

func (f *fake) Members() []uint64 { return nodeIDs(f.nodes) }

func (f *fake) Running() []uint64 {
	return slices.DeleteFunc(f.Members(), func(id uint64) bool { return f.down[id] })
}

func (f *fake) Start(_ context.Context, id uint64) (err error) {
	if err = f.call("start", id, true); err == nil {
		delete(f.down, id)
	}
	return err
}

func (f *fake) Kill(_ context.Context, id uint64) (err error) {
	if err = f.call("kill", id, false); err == nil {
		f.exit(id)
	}
	return err
}

func (f *fake) Pause(_ context.Context, id uint64) (err error) {
	if err = f.call("pause", id, false); err == nil {
		f.paused[id] = true
	}
	return err
}

func (f *fake) Resume(ctx context.Context, id uint64) (err error) {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err = f.call("resume", id, false); err == nil {
		delete(f.paused, id)
	}
	return err
}

func (f *fake) RunFor(_ context.Context, id uint64, command string) error {
	f.calls = append(f.calls, fmt.Sprint(command, " ", id))
	if f.before != nil {
		return f.before(command, id)
	}
	return nil
}

func (f *fake) Stop(_ context.Context, id uint64) (graceful bool, err error) {
	if err = f.call("stop", id, false); err == nil {
		f.exit(id)
	}
	return true, err
}

func (f *fake) Upgrade(id uint64, command string) error {
	return f.call("upgrade to "+command, id, true)
}

func (f *fake) EnvOf(id uint64) driver.Env { return driver.Env{Node: driver.Node{ID: int(id)}} }

// amount is the number of bytes, writes or files that a fault finds.
func (f *fake) amount() int64 {
	if f.idle {
		return 0
	}
	return 7
}

func (f *fake) Set(rules map[relay.Link]relay.Rule) {
	f.rules = maps.Clone(rules)
	for l, r := range rules {
		e := f.effects[l]
		switch {
		case r.Cut:
			e.Reset += f.amount()
		case r.Hold != 0:
			e.Held += f.amount()
		case r.Delay > 0 || r.BytesPerSecond > 0:
			e.Late += f.amount()
		}
		f.effects[l] = e
	}
}

func (f *fake) Effects(links ...relay.Link) (sum relay.Effects) {
	for _, l := range links {
		sum.Reset += f.effects[l].Reset
		sum.Held += f.effects[l].Held
		sum.Late += f.effects[l].Late
	}
	return sum
}

func (f *fake) LosePower(_ context.Context, ids ...uint64) (losses []process.PowerLoss, err error) {
	for _, id := range ids {
		losses = append(losses, process.PowerLoss{Node: id, Killed: !f.down[id], Writes: f.amount(), LostBytes: f.amount(), LostFiles: []string{"wal"}, Undone: []string{"wal is shorter"}})
		f.exit(id)
	}
	return losses, f.call("power", ids[0], true)
}

func (f *fake) BreakDisk(id uint64, failure disk.Failure, _ time.Duration) {
	f.broken[id], f.calls = true, append(f.calls, fmt.Sprint("break ", id, " ", failure))
}

func (f *fake) RepairDisk(id uint64) int {
	if !f.broken[id] {
		return 0
	}
	delete(f.broken, id)
	f.calls = append(f.calls, fmt.Sprint("repair ", id))
	return int(f.amount())
}

func (f *fake) ShiftClock(_ uint64, offset time.Duration) int64 {
	if f.offset != 0 {
		f.reads += f.amount()
	}
	f.offset = offset
	return f.reads
}

func (f *fake) DelaySyncs(id uint64, delay time.Duration) func() int {
	f.delays[id] = delay
	f.calls = append(f.calls, fmt.Sprint("delay ", id, " ", delay))
	return func() int {
		delete(f.delays, id)
		return int(f.amount())
	}
}

func (f *fake) Burst(ctx context.Context, rate float64, duration time.Duration) int {
	f.calls = append(f.calls, fmt.Sprint("burst ", rate, " ", duration))
	sleep.For(ctx, duration)
	return int(f.amount())
}

// crashing is a fake whose nodes take a while to serve after each start.
type crashing struct {
	*fake
	recovery time.Duration
	started  time.Time
}

func (c *crashing) Start(ctx context.Context, id uint64) error {
	c.started = time.Now()
	return c.fake.Start(ctx, id)
}

func (c *crashing) Serving() []uint64 {
	if time.Since(c.started) < c.recovery {
		return nil
	}
	return c.Running()
}

func (c *crashing) Unexplored(uint64, disk.Aim) bool { return false }

func (c *crashing) ArmStart(_ uint64, aim disk.Aim) {
	c.calls = append(c.calls, fmt.Sprint("arm ", aim))
}

func (c *crashing) AwaitCrashPoint(_ context.Context, aim disk.Aim, _ ...uint64) string {
	if (aim == disk.Kill || aim == disk.PowerLoss) && len(c.Serving()) == 0 {
		c.calls = append(c.calls, "too early")
	}
	return "sync wal"
}

func (f *fake) Wipe(_ context.Context, id uint64) (int, error) {
	return int(f.amount()), f.call("wipe", id, true)
}

func (f *fake) Corrupt(_ context.Context, id, _ uint64, _ string) (string, error) {
	if err := f.call("corrupt", id, true); err != nil || f.idle {
		return "", err
	}
	return "flipped a bit of wal", nil
}

func (f *fake) PauseClient(ctx context.Context) (int, func(context.Context) error, error) {
	if f.idle {
		<-ctx.Done()
		return 0, nil, nil
	}
	if err := f.call("client", 0, false); err != nil {
		return 0, nil, err
	}
	f.clientPaused = true
	return 4, func(ctx context.Context) error {
		f.clientPaused = ctx.Err() != nil
		return ctx.Err()
	}, nil
}

// once returns a plan for three nodes that has time for one injection of each fault.
func once(faults ...Fault) Plan {
	p := Plan{Nodes: 3, Tolerates: 1, Quiet: 10 * time.Second, For: time.Second, HasLeader: true}
	for _, f := range faults {
		f.For = 6 * time.Second
		p.Faults = append(p.Faults, f)
		p.For += p.Quiet + f.For
	}
	return p
}

// anyFault returns a valid fault of a kind.
func anyFault(kind Kind) Fault {
	if kind == Command {
		return Fault{Kind: kind, Run: "compact"}
	}
	return Fault{Kind: kind}
}
