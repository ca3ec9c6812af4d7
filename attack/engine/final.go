package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// writeFinally shows that the cluster still accepts writes (RUNNER-2). If writes went through
// several nodes before the first fault, each node that has accepted one has to again. Otherwise one
// is enough, since the primary may have changed.
func (r *run) writeFinally(ctx context.Context) {
	writer, ok := r.Workload.(workload.Writer)
	if !ok || r.servers == nil || r.Writes() == 0 {
		return // Without any write the run is inconclusive, and its verdict has the last error of one.
	}
	r.journal.enter("healing")
	r.journal.log("final writes")
	// Clients are assigned to the nodes in turn, so this makes one write through each node.
	writers := r.sessions[:min(r.Faults.Nodes, len(r.sessions))]
	required := slices.DeleteFunc(slices.Clone(writers), func(s *session) bool { return !r.mustWriteAgain(uint64(s.node)) })
	if len(required) > 0 {
		writers = required
	}
	writing, enough := context.WithCancel(ctx)
	defer enough()
	errs := r.eachSession(writing, r.Ready, func(waiting context.Context, s *session) error {
		if !slices.Contains(writers, s) {
			return nil
		}
		return r.whileRunning(waiting, s, func(waiting context.Context) error {
			return Retry(waiting, func() error {
				// The write is not cut short, so that its outcome is known.
				if e := writer.Write(ctx, s, ""); !e.AcknowledgedWrite() {
					return errors.New(workload.Describe(&e))
				}
				if len(required) == 0 {
					enough()
				}
				return nil
			}, nil)
		})
	})
	if writing.Err() == nil {
		r.blameNode(errs, "accept a write")
	}
}

// readFinally makes the final reads through all nodes that run (RUNNER-2).
func (r *run) readFinally(ctx context.Context) {
	r.journal.enter("reading")
	r.journal.log("final reads")
	ready := r.Ready
	if r.stuck {
		ready = min(ready, slowStart) // The nodes have had their time, but may still show a violation.
	}
	if r.followers.any() {
		r.countServers(ctx)
	}
	isFollower := func(s *session) bool { return s.following.Load() }
	errs, followers := r.eachSessionButFollowers(ctx, ready+r.Settle, time.Second, isFollower, func(ctx context.Context, s *session) error {
		s.final = true
		return r.whileRunning(ctx, s, func(ctx context.Context) error { return r.Workload.Final(ctx, s) })
	})
	r.excused += len(followers)
	if len(followers) > 0 {
		var nodes []int
		for _, s := range followers {
			nodes = append(nodes, s.node)
		}
		r.addFact("followers", "%s gave no final read, only the refusal that a follower gave before the faults: %.200v",
			workload.NodeList(nodes), followers[0].refusal)
	}
	if ctx.Err() == nil {
		r.blameNode(errs, "serve")
	}
}

// whileRunning calls do with a context that ends if the node of a session exits. Such a node is
// reported as that, so the error of do is then dropped.
func (r *run) whileRunning(ctx context.Context, s *session, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running := func() bool { return r.alive(uint64(s.node)) }
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for running() && sleep.For(ctx, pollInterval) {
		}
		cancel()
	})
	err := do(ctx)
	cancel()
	watcher.Wait()
	if s.stranded = !running(); s.stranded {
		return nil
	}
	return err
}

// blameNode reports the first session that has an error, unless an earlier call has (RUNNER-2).
func (r *run) blameNode(errs []error, failedTo string) {
	i := slices.IndexFunc(errs, func(err error) bool { return err != nil })
	if i < 0 || r.stuck {
		return
	}
	r.stuck = true
	node, now := r.sessions[i].node, time.Now()
	crashes := strings.Join(append([]string{""}, r.describeCrashes([]int{node}, now, now)...), "\n")
	message := fmt.Sprintf("node %d did not %s within %v after the faults had ended: %v%s%s",
		node, failedTo, r.Ready, errs[i], crashes, LastOutput(r.System.Output(uint64(node))))
	if !r.mustServe() {
		r.found.Undecided = append(r.found.Undecided, message)
		return
	}
	r.found.Violations = append(r.found.Violations, *verdict.Violationf("availability", "never-served", "%s", message).On(0, uint64(node)))
	r.moments[message] = now
}

// mustServe reports whether a cluster that does not serve after the faults has a bug. A real
// machine may just be slow, and a cluster whose data was destroyed may be right to refuse.
func (r *run) mustServe() bool {
	return r.Simulation != nil && !slices.ContainsFunc(r.Faults.Faults, func(f nemesis.Fault) bool { return f.Kind.Damages() })
}
