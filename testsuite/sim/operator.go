package sim

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// operated is the cluster, as the operator sees it. Requests are inputs of the node, and may be
// lost without an answer.
type operated interface {
	// Leader is the node that leads in the highest term, 0 if there is none.
	Leader() int
	// Store is the number of a node's log, 0 while the node is down.
	Store(number int) uint64
	ChangeMembers(number int, req *kvpb.ChangeMembersRequest, reply func(*kvpb.ChangeMembersResponse))
	TransferLeader(number int, req *kvpb.TransferLeaderRequest, reply func(*kvpb.TransferLeaderResponse))
}

// operator carries out the plan's changes of members, like a person with `holdfast cluster`: it
// asks the leader until the change is done. Several changes may run concurrently.
type operator struct {
	world   *netsim.World
	cluster operated
	atlas   *plan.Atlas
	timeout time.Duration // for one request
}

func newOperator(w *netsim.World, p *plan.Plan, c operated, a *plan.Atlas) *operator {
	return &operator{world: w, cluster: c, atlas: a, timeout: 200*time.Millisecond + 2*p.Settings.ElectionTimeout}
}

// task is one change in progress.
type task struct {
	*operator
	fault   *plan.Fault
	steps   []plan.Step
	asked   bool // the current step was sent
	made    int  // steps that are done
	attempt uint64
	stopped bool
	done    func()
}

// start begins a change that targets a node, and calls done when it took effect.
func (o *operator) start(f *plan.Fault, target int, done func()) *task {
	t := &task{operator: o, fault: f, done: done, steps: f.Kind.Steps(o.atlas.Members(), f, target)}
	t.next()
	return t
}

// stop ends a task that is not done; its last request may still take effect.
func (t *task) stop() { t.stopped = true }

func (t *task) next() {
	if len(t.steps) == 0 || t.stopped {
		return
	}
	t.asked = false
	t.world.After(t.steps[0].After, t.ask)
}

// ask sends the current step's request to the leader, repeatedly until it is done.
func (t *task) ask() {
	if t.stopped || len(t.steps) == 0 {
		return
	}
	t.attempt++
	attempt := t.attempt
	if leader := t.cluster.Leader(); leader != 0 && t.permitted() {
		t.send(leader, attempt)
	}
	t.world.After(t.timeout, func() { t.retry(attempt, 0) })
}

// retry repeats the request after a while, unless that has happened.
func (t *task) retry(attempt uint64, pause time.Duration) {
	if attempt == t.attempt && !t.stopped {
		t.attempt++
		t.world.After(pause, t.ask)
	}
}

// permitted asks the atlas before a step's first request, and records its possible effects.
func (t *task) permitted() bool {
	t.asked = t.asked || t.atlas.Begin(t.steps[0])
	return t.asked
}

func (t *task) send(leader int, attempt uint64) {
	s := &t.steps[0]
	if s.Do == plan.Transfer {
		t.transfer(leader, attempt)
		return
	}
	store := t.cluster.Store(s.Node)
	if s.Do == plan.Add && store == 0 {
		return // down: its log cannot be named
	}
	req := s.Request(fmt.Sprintf("node-%d:1", s.Node), store)
	t.cluster.ChangeMembers(leader, req, func(resp *kvpb.ChangeMembersResponse) {
		if resp.Code == kvpb.Code_OK && resp.Done {
			t.finish(s)
			return
		}
		t.retry(attempt, 20*time.Millisecond)
	})
}

func (t *task) transfer(leader int, attempt uint64) {
	s := &t.steps[0]
	to := uint64(s.Node)
	if s.Node == leader || !t.atlas.Members().Voter[s.Node] {
		to = 0
	}
	t.cluster.TransferLeader(leader, &kvpb.TransferLeaderRequest{ToNode: to}, func(resp *kvpb.TransferLeaderResponse) {
		if resp.Code == kvpb.Code_OK && resp.LeaderNode != uint64(leader) {
			t.finish(s)
			return
		}
		t.retry(attempt, 20*time.Millisecond)
	})
}

// finish ends a step. Answers may be duplicates.
func (t *task) finish(s *plan.Step) {
	if t.stopped || len(t.steps) == 0 || s != &t.steps[0] {
		return
	}
	t.atlas.Finish(*s)
	t.steps = t.steps[1:]
	t.attempt++
	t.made++
	if len(t.steps) == 0 {
		t.done()
		return
	}
	t.next()
}
