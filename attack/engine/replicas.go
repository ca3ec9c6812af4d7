package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// digestPoll is the time between two comparisons.
	digestPoll = 500 * time.Millisecond
	// steadyRounds is the least number of comparisons with the same result before a violation. The
	// nodes have then had the CPU, however busy the machine is.
	steadyRounds = 10
)

const counterCompared = "replicas compared"

// digest is what one node has said about its data.
type digest struct{ shard, text string }

// replicas is the state of the comparison of the nodes' data.
type replicas struct {
	digests map[uint64]digest
	// The digests have been the same since steadySince, in this many further rounds.
	steadySince time.Time
	rounds      int
}

func (r *run) comparesReplicas(ctx context.Context) bool {
	return r.Digest != nil && r.Faults.Nodes > 1 && !r.stuck && ctx.Err() == nil
}

// awaitReplicas waits until the replicas agree, or until all of them answer and none has changed
// for Config.Convergence. It then returns the nodes of a shard whose replicas differ, or nil.
func (r *run) awaitReplicas(ctx context.Context, limit time.Duration) (differing []uint64, err error) {
	state := &r.replicas
	for began := time.Now(); ; sleep.For(ctx, digestPoll) {
		digests, err := r.collectDigests(ctx)
		switch {
		case ctx.Err() != nil:
			return nil, errors.New("the run was interrupted before the replicas agreed")
		case errors.Is(err, errors.ErrUnsupported):
			return nil, err
		}
		state.rounds++
		if err != nil || state.digests == nil || !maps.Equal(digests, state.digests) {
			*state = replicas{digests: digests, steadySince: time.Now()}
		}
		differing := disagreement(digests)
		steady := state.rounds >= steadyRounds && time.Since(state.steadySince) >= r.Convergence
		switch {
		case err == nil && (differing == nil || steady):
			return differing, nil
		case state.rounds == 0 && time.Since(began) >= limit:
			if err == nil {
				err = fmt.Errorf("their data keeps changing:%s", describeDigests(digests, differing))
			}
			return nil, fmt.Errorf("the replicas could not be compared within %v: %w", limit, err)
		}
	}
}

// compareReplicas requires that the replicas of each shard come to agree (RUNNER-2, RUNNER-7). A
// run that is violated already does not wait long for nodes that are behind.
func (r *run) compareReplicas(ctx context.Context, violated bool) {
	if !r.comparesReplicas(ctx) {
		return
	}
	limit := r.Ready + r.Convergence
	if violated {
		limit = slowStart
	}
	differing, err := r.awaitReplicas(ctx, limit)
	settled := r.replicas.digests
	switch {
	case err != nil:
	case replicated(settled) == 0:
		r.addFact("replicas", "not compared, since no two nodes with the same data were running")
		return
	case !r.digestsFollowWrites(ctx, settled):
		doubt := "not known, since further writes changed no node's digest:" + describeDigests(settled, slices.Sorted(maps.Keys(settled)))
		r.addFact("replicas", "not known, since further writes changed no node's digest")
		r.found.Requirements = append(r.found.Requirements, verdict.Requirement{Counter: counterCompared, Because: "whether they agree is " + doubt})
		return
	case differing == nil: // The replicas must also agree on those writes.
		differing, err = r.awaitReplicas(ctx, limit)
		settled = r.replicas.digests
	}
	switch {
	case errors.Is(err, errors.ErrUnsupported):
	case err != nil:
		r.found.Undecided = append(r.found.Undecided, err.Error())
	case differing != nil:
		r.found.Violations = append(r.found.Violations, *verdict.Violationf("replicas", "diverged",
			"the replicas differ, and have not changed for %v:%s", r.Convergence, describeDigests(settled, differing)))
	default:
		r.found.Evidence.Add(counterCompared, int64(replicated(settled)))
		r.addFact("replicas", "the data of %d nodes agrees, by digests that a further write has changed", replicated(settled))
	}
}

// digestsFollowWrites writes through the clients in turn, and reports whether that has changed a
// digest. The history has been checked by now.
func (r *run) digestsFollowWrites(ctx context.Context, before map[uint64]digest) bool {
	writer, canWrite := r.Workload.(workload.Writer)
	began := time.Now()
	for round := 0; round < max(steadyRounds, len(r.sessions)) || time.Since(began) < slowStart; round++ {
		if s := r.sessions[round%len(r.sessions)]; canWrite {
			writer.Write(ctx, s, "")
		} else {
			r.Workload.Step(ctx, s)
			_, _ = s.call(ctx, r.Workload.Probe()) // A step releases its lock again, and a probe does not.
		}
		after, _ := r.collectDigests(ctx) // An error leaves no digests.
		for id, d := range after {
			if old, known := before[id]; known && d.text != old.text {
				return true
			}
		}
		if !sleep.For(ctx, digestPoll) {
			break
		}
	}
	return false
}

// collectDigests asks all nodes that run, side by side.
func (r *run) collectDigests(ctx context.Context) (map[uint64]digest, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Ready)
	defer cancel()
	ids := r.nodes.Running()
	found, errs := make([]digest, len(ids)), make([]error, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() { found[i].shard, found[i].text, errs[i] = r.Digest(ctx, id) })
	}
	all.Wait()
	digests := map[uint64]digest{}
	for i, id := range ids {
		if errs[i] != nil {
			return nil, fmt.Errorf("node %d: %w", id, errs[i])
		}
		digests[id] = found[i]
	}
	return digests, nil
}

// replicasOf returns the nodes that have the same shard as one node, including that node.
func replicasOf(digests map[uint64]digest, id uint64) []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(digests)), func(other uint64) bool { return digests[other].shard != digests[id].shard })
}

// replicated returns the number of nodes that can be compared with another one.
func replicated(digests map[uint64]digest) (count int) {
	for id := range digests {
		if len(replicasOf(digests, id)) > 1 {
			count++
		}
	}
	return count
}

// disagreement returns the nodes of the first shard whose replicas differ, or nil.
func disagreement(digests map[uint64]digest) []uint64 {
	for _, id := range slices.Sorted(maps.Keys(digests)) {
		replicas := replicasOf(digests, id)
		if slices.ContainsFunc(replicas, func(other uint64) bool { return digests[other] != digests[id] }) {
			return replicas
		}
	}
	return nil
}

func describeDigests(digests map[uint64]digest, ids []uint64) string {
	var b strings.Builder
	for _, id := range ids {
		fmt.Fprintf(&b, "\n  node %d: %.200s", id, strings.Join(strings.Fields(digests[id].text), " "))
	}
	return b.String()
}
