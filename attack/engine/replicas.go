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

	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// DefaultConvergence is the default of Config.Convergence. It is longer than the time that
	// common failover managers need to turn an old primary into a replica.
	DefaultConvergence = 30 * time.Second
	// digestPoll is the time between two comparisons.
	digestPoll = 500 * time.Millisecond
	// steadyRounds is the least number of comparisons with the same result before a violation. The
	// nodes have then had the CPU, however busy the machine is.
	steadyRounds = 10
)

// digest is what one node has said about its data.
type digest struct{ shard, text string }

// compareReplicas requires that the replicas of each shard come to agree. Replicas that differ are
// a violation only if all of them answer, and none changes any more (RUNNER-2). A run that is
// violated already does not wait long for nodes that are behind.
func (r *run) compareReplicas(ctx context.Context, violated bool) {
	if r.Digest == nil || r.Faults.Nodes == 1 || r.stuck || ctx.Err() != nil {
		return
	}
	limit := r.Ready + r.Convergence
	if violated {
		limit = slowStart
	}
	var previous map[uint64]digest
	began := time.Now()
	for steadySince, rounds := began, 0; ctx.Err() == nil; sleep.For(ctx, digestPoll) {
		digests, err := r.collectDigests(ctx)
		if errors.Is(err, errors.ErrUnsupported) {
			return
		}
		if ctx.Err() != nil {
			break
		}
		differing := disagreement(digests)
		rounds++
		if err != nil || !maps.Equal(digests, previous) {
			previous, steadySince, rounds = digests, time.Now(), 0
		}
		switch {
		case err == nil && differing == nil:
			r.found.Evidence.Add("replicas compared", int64(len(digests)))
			r.facts = append(r.facts, report.Fact{Name: "replicas", Value: fmt.Sprintf("the data of %d nodes agrees", len(digests))})
			return
		case rounds >= steadyRounds && time.Since(steadySince) >= r.Convergence:
			r.found.Violations = append(r.found.Violations, *verdict.Violationf("replicas", "diverged",
				"the replicas differ, and have not changed for %v:%s", r.Convergence, describeDigests(digests, differing)))
			return
		case rounds == 0 && time.Since(began) >= limit:
			if err == nil {
				err = fmt.Errorf("their data keeps changing:%s", describeDigests(digests, differing))
			}
			r.found.Undecided = append(r.found.Undecided, fmt.Sprintf("the replicas could not be compared within %v: %v", limit, err))
			return
		}
	}
	r.found.Undecided = append(r.found.Undecided, "the run was interrupted before the replicas agreed")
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

// disagreement returns the nodes of the first shard whose replicas differ, or nil.
func disagreement(digests map[uint64]digest) []uint64 {
	ids := slices.Sorted(maps.Keys(digests))
	for _, id := range ids {
		replicas := slices.DeleteFunc(slices.Clone(ids), func(other uint64) bool { return digests[other].shard != digests[id].shard })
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
