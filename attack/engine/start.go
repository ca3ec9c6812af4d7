package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// pollInterval is the time between two probes, and between two looks at the nodes' processes.
const pollInterval = 100 * time.Millisecond

// restartPoll is the time between two looks of a client at a cluster that is down.
const restartPoll = 10 * time.Millisecond

// shownLines is the number of lines of a node's output that a message shows.
const shownLines = 15

// slowStart is the time after which a wait is reported.
const slowStart = 8 * time.Second

// followerGrace is how long a node must refuse clients, while another serves them, before it counts
// as a follower instead of a node that is still starting.
const followerGrace = 5 * time.Second

// start starts the system and the clients, and waits until the cluster serves.
func (r *run) start(ctx context.Context) error {
	r.journal.enter("starting")
	crashed, err := r.crashFirstStart(ctx)
	if err != nil {
		return err
	}
	err = r.awaitService(ctx)
	if err != nil && crashed && ctx.Err() == nil {
		err = r.startOver(ctx, err)
	}
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("the run was interrupted before the cluster served: %w", err)
	}
	if err == nil || r.servers == nil || ctx.Err() != nil {
		return err
	}
	if gaps := r.servers.Reach().Gaps; gaps != "" && len(r.nodes.Running()) == r.Faults.Nodes {
		err = fmt.Errorf("%w\nAbout the network: %s", err, gaps)
	}
	return err
}

func (r *run) crashFirstStart(ctx context.Context) (crashed bool, err error) {
	if r.FirstStart == nil {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.Ready)
	defer cancel()
	return r.FirstStart.CrashFirstStart(ctx, r.journal.log)
}

// startOver follows a start that has failed after a crash. Only if the cluster starts without that
// crash is the crash to blame, and the run then continues with the new cluster.
func (r *run) startOver(ctx context.Context, failure error) error {
	r.journal.log("the cluster did not start after those crashes, so it starts over without them")
	r.closeClients()
	r.sessions = nil
	r.followers = newFollowers()
	exited := r.exitAtStart() != nil
	if err := r.FirstStart.StartOver(); err != nil {
		return err
	}
	r.earlyExits = len(r.System.Exits())
	if !exited {
		r.found.Undecided = append(r.found.Undecided, fmt.Sprintf("the cluster did not start after crashes in its first start, "+
			"but did without them. To look past this, set `crash-first-start: false`. The failure was: %v", failure))
	}
	return r.awaitService(ctx)
}

// awaitService begins the system, and waits until it serves. It gives up as soon as a node exits
// unexpectedly.
func (r *run) awaitService(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer fail(nil)
	watcher.Go(func() {
		for sleep.For(ctx, pollInterval) {
			if err := r.exitAtStart(); err != nil {
				fail(err)
			}
		}
	})
	err := r.begin(ctx)
	if err == nil {
		err = r.probe(ctx)
	}
	if err == nil {
		err = r.awaitLeader(ctx)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if exit := r.exitAtStart(); exit != nil && err == nil {
		return exit
	}
	return err
}

func (r *run) exitAtStart() error {
	exits := slices.DeleteFunc(slices.Clone(r.System.Exits()[r.earlyExits:]), func(e process.Exit) bool { return e.Excuse == process.Expected })
	if len(exits) == 0 {
		return nil
	}
	e := exits[0]
	hint := r.ExitHints[e.Status]
	if hint != "" {
		hint = "; " + hint
	}
	return fmt.Errorf("node %d exited before it served (%s)%s%s%s", e.Node, e.Status, hint, fatalLine(e), LastOutput(e.Output))
}

// begin starts the system and opens the clients.
func (r *run) begin(ctx context.Context) error {
	starting, cancel := context.WithTimeout(ctx, r.Ready)
	defer cancel()
	if err := r.System.Begin(starting, r.journal.log); err != nil {
		return err
	}
	for number := 1; number <= r.Clients; number++ {
		env := r.System.Env(number)
		env.Client, env.Workload = number, r.Workload.Name()
		s := newSession(r, number, env.Node.ID)
		if env.Dial != nil {
			env.Dial = s.gate.dialer(env.Dial)
		}
		var err error
		// A client may keep the context for its background work, so it must outlast the start.
		if s.client, err = r.Driver.Open(context.WithoutCancel(ctx), env); err != nil {
			return fmt.Errorf("cannot open client %d: %w", number, err)
		}
		r.sessions = append(r.sessions, s)
	}
	return nil
}

// probe repeats the workload's probe on each client until it succeeds, or until the client's node
// turns out to be a follower that refuses clients.
func (r *run) probe(ctx context.Context) error {
	refusing := func(s *session) bool { return s.refusing.Load() }
	errs, followers := r.eachSessionButFollowers(ctx, r.Ready, followerGrace, refusing, func(ctx context.Context, s *session) error {
		return Retry(ctx, func() error {
			_, err := s.call(ctx, r.Workload.Probe())
			return err
		}, func(err error) {
			// Clients are assigned to the nodes in turn, so this gives one line for each node.
			if s.number <= r.Faults.Nodes {
				r.journal.log(fmt.Sprintf("still waiting for node %d: %v", s.node, err))
			}
		})
	})
	for i, err := range errs {
		if err != nil {
			node := r.sessions[i].node
			return fmt.Errorf("node %d did not serve within %v; the last attempt of client %d failed with: %w%s",
				node, r.Ready, i+1, err, LastOutput(r.System.Output(uint64(node))))
		}
	}
	for _, s := range followers {
		r.followers.presume(s.node, s.wording)
		r.servers.Served(uint64(s.node), time.Now())
		if s.number <= r.Faults.Nodes {
			r.journal.log(fmt.Sprintf("node %d refuses clients, and may be a follower: %v", s.node, s.refusal))
		}
	}
	return nil
}

// awaitLeader makes sure that the leader can be found. Otherwise the faults that aim at the leader
// would hit other nodes throughout the run.
func (r *run) awaitLeader(ctx context.Context) error {
	find := r.System.Target().Leader
	if find == nil || !r.Faults.RequireFailover && r.servers != nil { // A driver need not know a leader.
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.Ready)
	defer cancel()
	err := Retry(ctx, func() error {
		id, err := find(ctx, r.nodes.Running())
		if err == nil && id == 0 {
			err = errors.New("the leader command names no node; its output is in clients.log")
		}
		r.firstLeader = id
		return err
	}, func(err error) { r.journal.log(fmt.Sprintf("still waiting for a leader: %v", err)) })
	if err != nil {
		return fmt.Errorf("no leader was found within %v: %w", r.Ready, err)
	}
	return nil
}

// Retry repeats an attempt until it succeeds, and returns its last error if ctx ends first. If that
// takes more than a few seconds, it calls slow once, so that the user need not wait for the error.
func Retry(ctx context.Context, attempt func() error, slow func(error)) error {
	var last error
	for began := time.Now(); ; {
		err := attempt()
		if err == nil {
			return nil
		}
		// The error of an attempt that ctx has cut short says nothing.
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if slow != nil && time.Since(began) > slowStart {
			slow(last)
			slow = nil
		}
		if !sleep.For(ctx, pollInterval) {
			return last
		}
	}
}

// LastOutput returns the end of a node's output, to be appended to a message about the node.
func LastOutput(output string) string {
	output = strings.TrimRight(output, " \r\n")
	if output == "" {
		return "\nThe node has printed nothing."
	}
	lines := strings.Split(output, "\n")
	return "\nThe node's last output:\n  " + strings.Join(lines[max(0, len(lines)-shownLines):], "\n  ")
}
