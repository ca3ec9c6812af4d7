package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// writeFinally shows that the cluster still accepts writes (RUNNER-2). If all nodes accepted them
// before the first fault, all have to again. Otherwise one is enough, since the primary may have
// changed.
func (r *run) writeFinally(ctx context.Context) {
	writer, ok := r.Workload.(workload.Writer)
	if !ok || r.servers == nil {
		return
	}
	before, ever := r.writingNodes()
	if !ever {
		return // The run is inconclusive, and its verdict has the last error of a write.
	}
	r.journal.enter("healing")
	r.journal.log("final writes")
	everyNode := !r.followersRefuse && len(before) == min(r.Faults.Nodes, r.Clients)
	writing, enough := context.WithCancel(ctx)
	defer enough()
	errs := r.eachSession(writing, r.Ready, func(waiting context.Context, s *session) error {
		// Clients are assigned to the nodes in turn, so this makes one write through each node.
		if s.number > r.Faults.Nodes {
			return nil
		}
		return r.whileRunning(waiting, s, func(waiting context.Context) error {
			return Retry(waiting, func() error {
				// The write is not cut short, so that its outcome is known.
				if e := writer.Write(ctx, s); !e.AcknowledgedWrite() {
					return errors.New(workload.Describe(&e))
				}
				if !everyNode {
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

// writingNodes returns the nodes through which a write was acknowledged before the first fault, and
// whether any write was acknowledged at all.
func (r *run) writingNodes() (before map[int]bool, ever bool) {
	before = map[int]bool{}
	firstFault := r.began.Add(r.Faults.Calm()).UnixNano()
	for i := range r.recorder.entries {
		if e := &r.recorder.entries[i]; e.AcknowledgedWrite() {
			ever = true
			if e.ReturnTime < firstFault {
				before[r.sessions[e.Client-1].node] = true
			}
		}
	}
	return before, ever
}

// readFinally makes the final reads through all nodes that run (RUNNER-2).
func (r *run) readFinally(ctx context.Context) {
	r.journal.enter("reading")
	r.journal.log("final reads")
	ready := r.Ready
	if r.stuck {
		ready = min(ready, slowStart) // The nodes have had their time, but may still show a violation.
	}
	grace := time.Duration(math.MaxInt64)
	if r.followersRefuse {
		grace = time.Second
	}
	errs, followers := r.eachSessionButFollowers(ctx, ready+r.Settle, grace, func(ctx context.Context, s *session) error {
		s.final = true
		return r.whileRunning(ctx, s, func(ctx context.Context) error { return r.Workload.Final(ctx, s) })
	})
	r.excused += len(followers)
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

// alive reports whether a node runs, or is about to be started again after an expected exit.
func (r *run) alive(id uint64) bool {
	if slices.Contains(r.nodes.Running(), id) {
		return true
	}
	for _, exit := range slices.Backward(r.System.Exits()) {
		if exit.Node == id {
			return exit.Excuse == process.Expected
		}
	}
	return false
}

// blameNode leaves the run undecided if a session has an error, unless an earlier one has.
func (r *run) blameNode(errs []error, failedTo string) {
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 && !r.stuck {
		node, now := r.sessions[i].node, time.Now()
		context := append([]string{LastOutput(r.System.Output(uint64(node)))}, r.describeCrashes([]int{node}, now, now)...)
		r.stuck, r.found.Undecided = true, append(r.found.Undecided, fmt.Sprintf("node %d did not %s within %v after the faults had ended: %v%s",
			node, failedTo, r.Ready, errs[i], strings.Join(context, "\n")))
	}
}
