package load

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

type driver struct {
	// Trial is nil if the plan has none.
	*Trial
	run     *workload.Run
	clients []*client
	// calls are in the order in which they began. The index of a call is its number.
	calls []*call
	// perCall is the measured time for which a call occupies the cluster: the inverse of its capacity.
	perCall time.Duration
	// victim is the node with a lasting fault, or the one that is killed.
	victim int
	// violated has the aspects that have been reported.
	violated map[string]bool
}

// call is one call of the load.
type call struct {
	began, ended time.Duration
	timeout      time.Duration
	ok           bool
	err          error
	// lastSent is when the newest copy of a write was sent.
	lastSent time.Duration
	// index and term identify the newest log entry with the call's value.
	index, term uint64
}

const (
	// saturatingCalls is the number of concurrent calls while the capacity is measured.
	saturatingCalls = 16
	// overloadFactor is the load of the disturbance overload, as a multiple of the capacity.
	overloadFactor = 3
	// patience is the timeout of the operations that prepare and measure the cluster.
	patience = 5 * time.Second
)

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &driver{run: r, violated: map[string]bool{}}
	if w.In(r.Plan) {
		d.Trial = &w.Of(r.Plan)[0]
		for range d.Clients {
			d.clients = append(d.clients, d.newClient())
		}
	}
	return d
}

func (d *driver) now() time.Duration { return time.Duration(d.run.World.Now()) }

func (d *driver) at(t time.Duration, fn func()) { d.run.World.At(env.Instant(t), fn) }

// every calls fn at a fixed rate, from now until end.
func (d *driver) every(interval, end time.Duration, fn func()) {
	if d.now() < end {
		fn()
		d.run.World.After(interval, func() { d.every(interval, end, fn) })
	}
}

func (d *driver) Start() {
	if d.Trial == nil {
		return
	}
	d.at(prepareAt, d.prepare)
	for range saturatingCalls {
		d.at(saturateAt, d.saturate)
	}
	d.at(steadyAt, d.startSteadyLoad)
}

func (d *driver) prepare() {
	for _, c := range d.clients {
		workload.MustStart(c.proc)
	}
	for _, op := range d.preparation() {
		d.clients[0].submit(op, patience, func(ok bool, err error) {
			if !ok {
				d.violate("baseline", "an idle cluster has not stored the keys for the load: %v", err)
			}
		})
	}
	if d.loadAlone() {
		d.holdLeases()
	}
	switch {
	case d.Calls == largePuts:
		d.putEvery(50 * ms) // nodes pace large writes only while there are small ones
	case d.lasting():
		d.putEvery(time.Second) // a node that only reads cannot know that its disk is bad
	}
}

// putEvery keeps writing one small key, beside the calls that are judged.
func (d *driver) putEvery(interval time.Duration) {
	op := core.Op{Kind: core.Put, Key: []byte("load/small")}
	d.every(interval, d.judgeAt(), func() { d.clients[0].submit(op, d.Timeout, func(bool, error) {}) })
}

// begin starts the next call, and calls then when it has ended.
func (d *driver) begin(timeout time.Duration, then func()) {
	number := len(d.calls)
	c := &call{began: d.now(), timeout: timeout}
	d.calls = append(d.calls, c)
	d.clients[number%d.Clients].submit(d.op(number), timeout, func(ok bool, err error) {
		c.ended = d.now()
		c.ok = ok
		c.err = err
		then()
	})
}

// offer starts a call for which nothing waits.
func (d *driver) offer() { d.begin(d.Timeout, func() {}) }

// saturate keeps one call in progress until the capacity has been measured.
func (d *driver) saturate() {
	if d.now() < steadyAt {
		d.begin(patience, func() { d.run.World.After(ms, d.saturate) })
	}
}

func (d *driver) startSteadyLoad() {
	completed := d.completedIn(measureAt, steadyAt)
	if completed < saturatingCalls {
		d.violate("baseline", "an undisturbed cluster has completed only %d calls in %v", completed, steadyAt-measureAt)
		return
	}
	d.perCall = (steadyAt - measureAt) / time.Duration(completed)
	if planned := d.plannedPerCall(d.run.Plan); d.perCall > planned*5/4 {
		d.violate("capacity", "the costs of the plan allow a single leader one call per %v", planned.Round(10*us))
	}
	// The load continues until the judged calls have ended, so that they never get an idle cluster.
	// A transfer needs it too, or its target would have nothing to catch up on.
	d.every(d.perCall*100/time.Duration(d.Percent), d.endAt(), func() {
		if d.allSlow() || !d.judgedCallsEnded() {
			d.offer()
		}
	})
	d.at(disturbAt, func() {
		d.startOracles()
		d.disturb()
	})
}
