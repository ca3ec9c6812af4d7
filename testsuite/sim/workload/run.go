package workload

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// Config connects the workloads to a simulated run. All functions must be set.
type Config struct {
	World   *netsim.World
	Plan    *plan.Plan
	Cluster *cluster.Cluster
	Oracle  *oracle.Oracle
	// Imported is what an Exporter returned in the run of the first cluster. It is nil in that run.
	Imported any
	// Abort reports a violation and ends the run, even if the violation's oracle is muted.
	Abort func(*verdict.Violation)
	// Violate reports a violation, and lets the run continue.
	Violate func(*verdict.Violation)
	// Acknowledged is called for each successful operation on a register.
	Acknowledged func()
	// SessionOpened is called for each session that a node opens for FloodSessions.
	SessionOpened func(client, node int)
	// StrayAnswered is called for each response to a stray request. wrong describes what is wrong
	// with the response, and is "" if the request was rejected.
	StrayAnswered func(client int, wrong string)
}

// Run holds the clients and the drivers of a simulated run.
type Run struct {
	Config
	// Recorder records the history, which package sim checks for linearizability and
	// serializability.
	Recorder *history.Recorder
	// Keys are the keys of the plan's operations.
	Keys []string

	drivers []Driver
	// clients are the shared clients, followed by those of AddClient.
	clients []clientProcess
	// slots is the highest process slot in use.
	slots int
	// pending counts the work that must end before the run can.
	pending int
	// injected counts, for each shared client, the inputs that it has not processed yet.
	injected []int
	// finals holds, for each shared client, the final operations that it has not started.
	finals [][]func(*Client)
	// paused is set while clients must not work. deferred is their work until then.
	paused   bool
	deferred []func()
	// strayOwners maps the keys of stray requests to the partition that served them.
	strayOwners map[string]uint64
}

// clientProcess is a client that faults can target.
type clientProcess struct {
	*netsim.Process
	// shared is set for the clients that all workloads use.
	shared bool
}

// New adds the clients of all workloads to the world. They are not started yet.
func New(cfg Config, workloads []Workload) *Run {
	p := cfg.Plan
	r := &Run{
		Config: cfg, Recorder: history.NewRecorder(), Keys: p.Keys(), slots: reservedSlots,
		injected: make([]int, p.Clients), finals: make([][]func(*Client), p.Clients), strayOwners: map[string]uint64{},
	}
	for number := 1; number <= p.Clients; number++ {
		r.AddClient(func(h env.Host) (env.Program, error) { return newClient(r, number, h) })
		r.clients[number-1].shared = true
	}
	for _, w := range workloads {
		r.drivers = append(r.drivers, w.NewDriver(r))
	}
	return r
}

// AddClient adds the process of the next client that faults can target (plan.ClientAdder).
func (r *Run) AddClient(boot func(env.Host) (env.Program, error)) *netsim.Process {
	p := r.addProcess(len(r.clients)+1, boot)
	r.clients = append(r.clients, clientProcess{Process: p})
	return p
}

// reservedSlots is the number of process slots that NextSlot does not hand out.
const reservedSlots = 2

// NextSlot returns an unused slot for AddProcess. Slots 1 and 2 are reserved for cluster snapshots
// and restores: the slot determines a process id, and kept plans depend on those ids.
func (r *Run) NextSlot() int {
	r.slots++
	return r.slots
}

// AddProcess adds a client process that faults do not target.
func (r *Run) AddProcess(slot int, boot func(env.Host) (env.Program, error)) *netsim.Process {
	return r.addProcess(r.Plan.AllClients()+slot, boot)
}

func (r *Run) addProcess(number int, boot func(env.Host) (env.Program, error)) *netsim.Process {
	return r.World.AddProcess(netsim.FirstClient+env.NodeID(number), func(h env.Host, _ *netsim.Disk) (env.Program, error) { return boot(h) })
}

// MustStart starts a client process.
func MustStart(p *netsim.Process) {
	if err := p.Start(); err != nil {
		panic(fmt.Sprintf("workload: starting client process %d: %v", p.ID(), err))
	}
}

// Addresses returns the addresses of all nodes.
func (r *Run) Addresses() (addresses []string) {
	for n := 1; n <= r.Plan.Machines(); n++ {
		addresses = append(addresses, cluster.Address(n))
	}
	return addresses
}

// Start starts the shared clients and the drivers.
func (r *Run) Start() {
	for _, c := range r.clients[:r.Plan.Clients] {
		MustStart(c.Process)
	}
	for _, d := range r.drivers {
		d.Start()
	}
}

// Inject calls start as an input of a shared client. start must call Client.Begin once, or
// Run.DoneWork if it has nothing to do. If the client crashes first, start is never called.
func (r *Run) Inject(client int, start func(*Client)) {
	r.WhenUnpaused(func() {
		r.pending++
		r.injected[client-1]++
		r.clients[client-1].Inject(func(p env.Program) {
			r.injected[client-1]--
			start(p.(*Client))
		})
	})
}

// InjectAt calls Inject at a time of the plan.
func (r *Run) InjectAt(at time.Duration, client int, start func(*Client)) {
	r.World.At(env.Instant(at), func() { r.Inject(client, start) })
}

// InjectAfter calls Inject after a delay, and keeps the run from ending meanwhile.
func (r *Run) InjectAfter(delay time.Duration, client int, start func(*Client)) {
	r.AddWork()
	r.World.After(delay, func() {
		r.DoneWork()
		r.Inject(client, start)
	})
}

// AddWork keeps the run from ending until DoneWork is called.
func (r *Run) AddWork() { r.pending++ }

// DoneWork undoes one call of AddWork.
func (r *Run) DoneWork() { r.pending-- }

// Pending returns the number of operations and other work that have not ended.
func (r *Run) Pending() int { return r.pending }

// Pause defers the work of clients until Unpause.
func (r *Run) Pause() { r.paused = true }

// Unpause lets clients work again. It calls first before it starts the deferred work.
func (r *Run) Unpause(first func()) {
	deferred := r.deferred
	r.paused, r.deferred = false, nil
	first()
	for _, fn := range deferred {
		fn()
	}
}

// WhenUnpaused calls fn now, or in Unpause if clients are paused.
func (r *Run) WhenUnpaused(fn func()) {
	if r.paused {
		r.deferred = append(r.deferred, fn)
		return
	}
	fn()
}

// Final starts the last phase of a run, after all faults have ended.
func (r *Run) Final() {
	for d := range Drivers[Healer](r) {
		d.Healed()
	}
	for d := range Drivers[Finisher](r) {
		d.Final()
	}
	for client := 1; client <= r.Plan.Clients; client++ {
		for range concurrentFinals {
			r.NextFinal(client)
		}
	}
}

// concurrentFinals limits the queued final operations that a client executes concurrently. Hundreds
// of them, with their retries, would overload a slow cluster.
const concurrentFinals = 10

// QueueFinal queues a final operation of a shared client. The operation must call NextFinal when it
// has succeeded.
func (r *Run) QueueFinal(client int, start func(*Client)) {
	r.finals[client-1] = append(r.finals[client-1], start)
}

// NextFinal starts the client's next queued final operation, if there is one.
func (r *Run) NextFinal(client int) {
	if queue := r.finals[client-1]; len(queue) > 0 {
		r.finals[client-1] = queue[1:]
		r.Inject(client, queue[0])
	}
}

// Unfinished describes the final work that has not succeeded, or returns "".
func (r *Run) Unfinished() string {
	var all []string
	for d := range Drivers[LivenessChecker](r) {
		if text := d.Unfinished(); text != "" {
			all = append(all, text)
		}
	}
	return strings.Join(all, "; and ")
}

// Lagging describes a client that has not caught up with the cluster, or returns "".
func (r *Run) Lagging() string {
	for d := range Drivers[Follower](r) {
		if text := d.Lagging(); text != "" {
			return text
		}
	}
	return ""
}

// Check runs the final checks of all drivers.
func (r *Run) Check(evidence *verdict.Evidence) (violations []verdict.Violation) {
	for d := range Drivers[Checker](r) {
		if v := d.Check(evidence); v != nil {
			violations = append(violations, *v)
		}
	}
	return violations
}

// Export returns the input of the second cluster, or nil if there is none.
func (r *Run) Export() any {
	for d := range Drivers[Exporter](r) {
		if exported := d.Export(); exported != nil {
			return exported
		}
	}
	return nil
}
