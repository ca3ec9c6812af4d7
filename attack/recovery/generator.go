package recovery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// The capacity is measured for capacityTime, and only up to capacityFactor times the load.
	capacityTime   = 3 * time.Second
	capacityFactor = 4
	// burstFactor is the default rate of a burst, relative to the load.
	burstFactor = 4
	// A probe of the machine hashes probeBytes, which takes a few milliseconds, and syncs a file.
	probesPerSecond = 5
	probeBytes      = 2 << 20
)

// Config describes a Generator.
type Config struct {
	// Load is valid, and has its defaults filled in.
	Load  Load
	Nodes int
	// Open returns a new client of a node, which counts from 1. It is called concurrently.
	Open func(node int) (driver.Client, error)
	// Dir is a directory on the disk of the nodes, for a temporary file.
	Dir string
	// Abort receives the errors that must end the run.
	Abort func(error)
}

// Generator sends a steady load, and records its History. Call Start, then Burst any number of
// times, and then Finish.
type Generator struct {
	cfg     Config
	clients *clients
	// run is the context of the writes. stop only ends the schedules, so that each write that was
	// sent gets its outcome.
	run     context.Context
	stop    context.CancelFunc
	origin  time.Time
	running sync.WaitGroup

	mu      sync.Mutex
	history History
}

// New returns a Generator that has not sent anything yet.
func New(cfg Config) *Generator {
	return &Generator{cfg: cfg, clients: newClients(cfg), history: History{Load: cfg.Load}}
}

// Start measures the capacity and starts the load. It returns at the end of the baseline.
func (g *Generator) Start(ctx context.Context) {
	g.run = ctx
	g.history.Capacity = g.measureCapacity()
	g.origin = time.Now().Add(window)
	ctx, g.stop = context.WithCancel(ctx)
	g.running.Go(func() { g.offer(ctx, &g.history.Steady, g.cfg.Load.Rate, sleep.Endless) })
	g.running.Go(func() { g.probeMachine(ctx) })
	// The baseline's last writes must not run into the first fault.
	for sleep.Until(ctx, g.origin) && g.baselinePending() {
		sleep.For(ctx, 10*time.Millisecond)
	}
}

func (g *Generator) baselinePending() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.ContainsFunc(g.history.Steady[:g.history.index(0)], hasStatus(Pending))
}

// Burst implements nemesis.Load.
func (g *Generator) Burst(ctx context.Context, rate float64, duration time.Duration) int {
	return g.offer(ctx, &g.history.Bursts, cmp.Or(rate, burstFactor*g.cfg.Load.Rate), duration)
}

// Finish keeps up the load until Judge can decide or the context of Start ends. It then closes the
// clients.
func (g *Generator) Finish(faultsEnded time.Time) *History {
	decided := func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.history.FaultsEnded = max(0, faultsEnded.Sub(g.origin))
		_, final := Judge(&g.history)
		return final
	}
	for !decided() && sleep.For(g.run, time.Second) {
	}
	g.stop()
	g.running.Wait()
	g.clients.close()
	return &g.history
}

// offer starts writes on a schedule, and records them in a list of the history (RECOVERY-1).
func (g *Generator) offer(ctx context.Context, list *[]Write, rate float64, duration time.Duration) int {
	return sleep.Schedule(ctx, rate, duration, func(due time.Time) {
		g.mu.Lock()
		defer g.mu.Unlock()
		i := len(*list)
		*list = append(*list, Write{Due: due.Sub(g.origin)})
		g.running.Go(func() {
			status := g.write(due)
			g.mu.Lock()
			defer g.mu.Unlock()
			(*list)[i].Status = status
			(*list)[i].Latency = time.Since(due)
		})
	})
}

func (g *Generator) write(due time.Time) Status {
	ctx, cancel := context.WithDeadline(g.run, due.Add(g.cfg.Load.Timeout))
	defer cancel()
	err := cmp.Or(g.clients.write(ctx), ctx.Err())
	if err == nil {
		return Succeeded
	}
	if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
		g.cfg.Abort(fmt.Errorf("a client of the load: %w", err))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.history.LastError = fmt.Sprintf("%.300s", err)
	_, definite := errors.AsType[*driver.FailedError](err)
	switch {
	case g.run.Err() != nil:
		return Pending // An interrupted run says nothing about the server.
	case errors.Is(err, errNoClient) || errors.Is(err, syscall.EMFILE):
		return Skipped
	case definite:
		return Rejected
	}
	return Missed
}

// measureCapacity returns a lower bound of the server's peak rate. Its writers wait for their
// responses, and are only as many as the load sends in a quarter of a second, so that the
// measurement does not overload the server.
func (g *Generator) measureCapacity() float64 {
	ctx, cancel := context.WithTimeout(g.run, capacityTime)
	defer cancel()
	writers := min(math.Ceil(g.cfg.Load.Rate/4), 256)
	began := time.Now()
	var succeeded atomic.Int64
	var all sync.WaitGroup
	for range int(writers) {
		all.Go(func() {
			sleep.Schedule(ctx, capacityFactor*g.cfg.Load.Rate/writers, sleep.Endless, func(time.Time) {
				if g.write(time.Now()) == Succeeded {
					succeeded.Add(1)
				}
			})
		})
	}
	all.Wait()
	return float64(succeeded.Load()) / max(time.Since(began), capacityTime).Seconds()
}

// probeMachine times a task that needs the scheduler, a processor and the disk, until ctx ends.
func (g *Generator) probeMachine(ctx context.Context) {
	abort := func(err error) { g.cfg.Abort(fmt.Errorf("cannot measure the speed of the machine: %w", err)) }
	file, err := os.CreateTemp(g.cfg.Dir, "probe")
	if err != nil {
		abort(err)
		return
	}
	defer os.Remove(file.Name())
	defer file.Close()
	data := make([]byte, probeBytes)
	sleep.Schedule(ctx, probesPerSecond, sleep.Endless, func(due time.Time) {
		sum := sha256.Sum256(data)
		_, err := file.WriteAt(sum[:], 0)
		if err == nil {
			err = file.Sync()
		}
		if err != nil {
			abort(err)
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		g.history.Probes = append(g.history.Probes, Probe{Due: due.Sub(g.origin), Latency: time.Since(due)})
	})
}
