package inprocess

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// DataDir is the data directory on each node's disk.
const DataDir = "data"

// Node is a machine with a disk, on which at most one server process runs at a time. Its methods
// may be called from any goroutine.
type Node struct {
	Number int
	// Disk survives the processes. While the node is down, Disk.Mount gives access to its files.
	Disk    *memfs.Disk
	Cluster *Cluster
	// IP may be changed only before the first start.
	IP netip.Addr

	clock  clock
	brakes brakes
	// moves counts the changes of the address for gRPC, each of which takes the next port.
	moves atomic.Uint32

	mu      sync.Mutex
	process *Process
	// hasRun is set once a start has succeeded, and wiped from a wipe until the next such start.
	hasRun, wiped bool
	// damaged is set once the disk has lost durable data. old selects the first feature level.
	damaged, old bool
}

// Process is one run of a server. One goroutine, in run, starts and stops it.
type Process struct {
	node  *Node
	net   *memnet.Process
	mount *memfs.Mount
	// alive ends when the process has no effects any more. Its goroutines may run for longer.
	alive context.Context
	end   context.CancelFunc
	// stopping ends when the process is asked to stop, has failed, or has ended.
	stopping context.Context
	stop     context.CancelFunc
	// started is closed when server.Start has returned, with the error startErr.
	started  chan struct{}
	startErr error
	server   atomic.Pointer[server.Server]
	// diskFailed is set once an operation on the disk was made to fail.
	diskFailed atomic.Bool
}

// Address returns the address for gRPC clients and peers.
func (n *Node) Address() string {
	return netip.AddrPortFrom(n.IP, grpcPort+uint16(n.moves.Load())).String()
}

// RedisAddress returns the address for Redis clients.
func (n *Node) RedisAddress() string { return netip.AddrPortFrom(n.IP, redisPort).String() }

// HTTPAddress returns the address of the metrics and the probes.
func (n *Node) HTTPAddress() string { return netip.AddrPortFrom(n.IP, httpPort).String() }

// Move gives the node a new address for gRPC, from its next start on.
func (n *Node) Move() { n.moves.Add(1) }

// HasRun reports whether a start of the node has succeeded.
func (n *Node) HasRun() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hasRun
}

// TakeDisk gives a node that has never started the disk of one that is down.
func (n *Node) TakeDisk(from *Node) {
	n.Disk = from.Disk
	n.hasRun = true
}

// Process returns the node's process, or nil while it is down.
func (n *Node) Process() *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// Server returns the running server, or nil while the node is down or starting.
func (n *Node) Server() *server.Server {
	if p := n.Process(); p != nil {
		return p.server.Load()
	}
	return nil
}

// statusTimeout is long enough for any event loop that is not held up, since computing takes no
// virtual time.
const statusTimeout = 100 * time.Microsecond

// Status returns the node's status without using the network, or nil if it does not respond.
func (n *Node) Status() *kvpb.NodeStatus {
	s := n.Server()
	if s == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	st, err := s.Status(ctx)
	if err != nil || n.Server() != s {
		return nil
	}
	return st
}

// Start starts the node unless it runs, and returns the error of server.Start. It first waits for a
// process that is stopping. An error that no fault explains is also reported as a violation.
func (n *Node) Start() error {
	if p := n.Process(); p != nil && p.stopping.Err() != nil {
		p.awaitStop()
	}
	n.mu.Lock()
	p := n.process
	if p == nil {
		p = &Process{node: n, net: n.Cluster.Run.Net.Start(n.IP), mount: n.Disk.Mount(), started: make(chan struct{})}
		p.alive, p.end = context.WithCancel(context.Background())
		p.stopping, p.stop = context.WithCancel(p.alive)
		n.process = p
		n.event(events.Up, "")
		n.Cluster.Run.processes.Add(1)
		go p.run()
	}
	n.mu.Unlock()
	select {
	case <-p.started:
		return p.startErr
	case <-p.alive.Done():
	}
	select {
	case <-p.started:
		return p.startErr
	default:
		return fmt.Errorf("%v crashed while it started", n)
	}
}

// stopTimeout is how long a node gets to stop before it is killed.
const stopTimeout = 30 * time.Second

// Stop stops the node gracefully, as SIGTERM does, and reports whether it was running.
func (n *Node) Stop() bool {
	p := n.Process()
	if p != nil {
		p.stop()
		p.awaitStop()
	}
	return p != nil
}

func (p *Process) awaitStop() {
	if n := p.node; sleep.For(p.alive, stopTimeout) {
		if !n.brakes.applied() {
			n.Violate(OracleShutdown, "hangs", "did not stop within %v", stopTimeout)
		}
		n.crash(p, "killed", false)
	}
}

// Kill ends the process as SIGKILL does, and reports whether there was one.
func (n *Node) Kill() bool { return n.crash(n.Process(), "killed", false) }

// PowerLoss is like Kill, but the machine also loses unsynced data, and goes silent.
func (n *Node) PowerLoss() bool {
	n.mu.Lock()
	p := n.process
	if p == nil {
		n.Disk.PowerLoss() // the page cache outlives the process
	}
	n.mu.Unlock()
	return n.crash(p, "power loss", true)
}

// Wipe cuts the power and empties the disk, and reports whether the disk held anything. The next
// start rejoins the cluster.
func (n *Node) Wipe() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.crashLocked(n.process, "wiped", true)
	n.wiped, n.damaged = true, true
	return n.Disk.Wipe()
}

// crash ends p if it is the current process (INP-1). It does not wait, so disk hooks may call it.
func (n *Node) crash(p *Process, how string, powerLoss bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.crashLocked(p, how, powerLoss)
}

func (n *Node) crashLocked(p *Process, how string, powerLoss bool) bool {
	if p == nil || p != n.process {
		return false
	}
	n.process = nil
	p.end()
	if powerLoss {
		p.net.PowerOff()
		n.Disk.PowerLoss()
	} else {
		p.net.Kill()
		n.Disk.Crash()
	}
	n.event(events.Down, how)
	return true
}

// run does what the main function of `holdfast server` does.
func (p *Process) run() {
	n := p.node
	defer n.Cluster.Run.processes.Add(-1)
	defer func() {
		if value := recover(); value != nil {
			p.panicked(value)
		}
	}()
	s, err := p.start()
	if err != nil {
		keepsDamage := errors.Is(err, datadir.ErrKept) && n.IsDamaged()
		if !p.diskFailed.Load() && !keepsDamage && p.alive.Err() == nil {
			n.Violate(OracleNodeFailure, "start", "does not start: %v", err)
		}
		n.Cluster.Run.Logf("%v does not start: %v", n, err)
		p.startErr = err
	}
	p.server.Store(s)
	close(p.started)
	if s != nil {
		p.serve(s)
	}
	n.crash(p, "exited", false)
	if held := p.mount.Held(); held != 0 {
		n.Violate(OracleShutdown, "open-files", "left %d files or locks open", held)
	}
}

// start starts the server. If the old program rejects the data, the current one is installed.
func (p *Process) start() (*server.Server, error) {
	n := p.node
	cfg := p.config()
	s, err := server.Start(cfg)
	if cfg.Tuning.MaxLevel != 0 && errors.Is(err, datadir.ErrNewerFormat) {
		n.install(false)
		s, err = server.Start(p.config())
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if err == nil && p == n.process {
		n.hasRun, n.wiped = true, false
	}
	return s, err
}

// serve waits until the server must end, and ends it.
func (p *Process) serve(s *server.Server) {
	n := p.node
	var failure error
	select {
	case failure = <-s.Failed():
		p.stop()
	case <-p.stopping.Done():
	}
	if p.alive.Err() != nil {
		s.Kill()
		return
	}
	if failure != nil {
		n.event(events.Stopped, failure.Error())
		if !p.mayFail() {
			n.Violate(OracleNodeFailure, "without-cause", "stopped serving without cause: %v", failure)
		}
	}
	if err := s.Stop(context.Background()); err != nil && !p.mayFail() {
		n.Violate(OracleShutdown, "error", "did not stop cleanly: %v", err)
	}
}

// mayFail reports whether a fault explains a failure of the process.
func (p *Process) mayFail() bool {
	p.node.mu.Lock()
	defer p.node.mu.Unlock()
	return p.node.damaged || p.diskFailed.Load() || p.alive.Err() != nil
}

// MustServe reports whether the process has neither been asked to stop, nor a cause to fail.
func (p *Process) MustServe() bool { return p.stopping.Err() == nil && !p.mayFail() }

// panicked must be called on the goroutine that panics.
func (p *Process) panicked(value any) {
	if p.alive.Err() == nil {
		p.node.Violate(OracleCrash, "panic", "panicked: %v\n%s", value, debug.Stack())
	}
	p.node.crash(p, "panic", false)
}

// install makes the node run the old or the current program from its next start on.
func (n *Node) install(old bool) (changed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	changed, n.old = n.old != old, old
	return changed
}

// Violate reports a violation by this node.
func (n *Node) Violate(oracle, aspect, format string, args ...any) {
	n.Cluster.Run.Report(verdict.Violationf(oracle, aspect, "%v %s", n, fmt.Sprintf(format, args...)).On(0, uint64(n.Number)))
}

func (n *Node) event(kind events.Kind, name string) {
	r := n.Cluster.Run
	r.Logf("%v: %s %s", n, kind, name)
	if n.Cluster.Name == ClusterName {
		r.event(events.Event{Kind: kind, Node: n.Number, Name: name})
	}
}
