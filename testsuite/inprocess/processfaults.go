package inprocess

import (
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// CounterGracefulStops counts the faults of kind kill that stopped their node gracefully.
const CounterGracefulStops = "graceful stops"

// processFaults end, pause and slow down processes, and change their clocks.
var processFaults = map[plan.FaultKind]func(*fault){
	plan.Kill:      kill,
	plan.PowerLoss: func(f *fault) { f.downtime(f.node.PowerLoss()) },
	plan.Blackout:  blackout,
	plan.Pause:     pause,

	plan.SlowProcess:   slow(loopInput, time.Microsecond),
	plan.SlowDisk:      slow(env.LaneWAL, time.Millisecond),
	plan.SlowApply:     slow(env.LaneApply, time.Millisecond),
	plan.SlowSnapshot:  slow(env.LaneSnapshot, time.Millisecond),
	plan.StallDisk:     slow(env.LaneWAL, 0),
	plan.StallSnapshot: slow(env.LaneSnapshot, 0),
	plan.HangDisk:      hang,

	plan.ClockJump:   func(f *fault) { f.jump(1) },
	plan.ClockOffset: func(f *fault) { f.jump(1); f.Wait(); f.jump(-1) },
	plan.ClockStrobe: strobe,
	plan.ClockDrift:  drift,

	plan.SilentClient: silenceClient,
	plan.CrashClient:  func(f *fault) { f.Hit(f.workloads.CrashClient(int(f.Param)) == nil) },
}

// downtime keeps the target down until the fault is over.
func (f *fault) downtime(wasRunning bool) {
	f.Hit(wasRunning)
	f.Wait()
	f.revive(f.node)
}

func kill(f *fault) {
	if netsim.NewStream(f.Plan.Seed, "inprocess/graceful", uint64(f.At)).Float64() >= f.Variant.GracefulStops {
		f.downtime(f.node.Kill())
		return
	}
	f.Logf("%v is stopped gracefully instead", f.node)
	stopped := make(chan bool, 1)
	go func() { stopped <- f.node.Stop() }()
	select {
	case wasRunning := <-stopped:
		if wasRunning {
			f.Count(CounterGracefulStops, 1)
		}
		f.downtime(wasRunning)
	case <-f.Attack.Done():
		f.node.Kill() // healing does not wait for a slow stop
		f.downtime(<-stopped)
	}
}

// blackout cuts the power of all nodes at the same virtual time.
func blackout(f *fault) {
	for _, n := range f.Cluster.Nodes {
		f.Hit(n.PowerLoss())
	}
	order := netsim.NewStream(f.Plan.Seed, "inprocess/blackout", uint64(f.Param)).Perm(len(f.Cluster.Nodes))
	f.Cluster.Each(func(n *Node) {
		downtime := f.For
		if f.Param != 0 {
			downtime = f.For * time.Duration(order[n.Number-1]) / time.Duration(len(order))
		}
		f.Sleep(downtime)
		f.revive(n)
	})
}

// pause stops the event loop, the lanes and all network traffic of a process. The timers of its
// other goroutines still fire.
func pause(f *fault) {
	p := f.node.Process()
	if p == nil {
		return
	}
	defer f.node.brakes.release(f.node.brakes.apply(anyWork, 0))
	p.net.SetPaused(true)
	f.Hit(true)
	sleep.For(p.alive, min(f.For, f.Plan.HealAt-f.Now()))
	p.net.SetPaused(false)
}

// slow returns a fault that delays a kind of work by Param units, or stalls it if unit is 0.
func slow(work env.Lane, unit time.Duration) func(*fault) {
	return func(f *fault) {
		b := f.node.brakes.apply(work, time.Duration(f.Param)*unit)
		f.Wait()
		f.node.brakes.release(b)
		f.AddEffects(b.hits.Load())
	}
}

// hang stalls a lane for the rest of the run.
func hang(f *fault) {
	lane := env.LaneWAL
	if f.Param == 1 {
		lane = env.LaneApply
	}
	b := f.node.brakes.apply(lane, 0)
	f.Wait()
	f.AddEffects(b.hits.Load())
}

func (f *fault) jump(sign int64) {
	f.node.clock.jump(time.Duration(sign*f.Param) * time.Millisecond)
	f.Hit(true)
}

func strobe(f *fault) {
	const period = 10 * time.Millisecond
	for f.Lasts.Err() == nil {
		f.jump(1)
		f.Sleep(period)
		f.jump(-1)
		f.Sleep(period)
	}
}

func drift(f *fault) {
	f.node.clock.setDrift(f.Param)
	f.Hit(true)
	f.Wait()
	f.node.clock.setDrift(0)
}

// clientDrift returns the bound on the drift of clocks that clients are told.
func (c *Cluster) clientDrift() int {
	bound := int64(c.Plan.Settings.MaxClockDrift)
	for _, f := range c.Plan.Faults {
		if f.Kind == plan.ClockDrift {
			bound = max(bound, f.Param, -f.Param)
		}
	}
	return int(bound)
}

// silenceClient stops the network traffic of a client, whose goroutines continue to run.
func silenceClient(f *fault) {
	machine := f.Clients[f.Param-1].Net
	machine.SetPaused(true)
	f.Hit(true)
	f.Wait()
	machine.SetPaused(false)
}
