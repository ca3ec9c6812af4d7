package clients

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/counters"
)

// counterDriver executes increments.
type counterDriver struct {
	*Run
	increments []counters.Increment

	resultsMu sync.Mutex
	results   []counters.Result
}

func newCounters(r *Run) driver {
	return &counterDriver{Run: r, increments: counters.Workload.Of(r.plan)}
}

func (d *counterDriver) start() {
	d.schedule(len(d.increments), func(i int) time.Duration { return d.increments[i].At }, func(i int) {
		inc, s := d.increments[i], d.stream("counters", i)
		// Counters have no TTL, so KeepTTL changes nothing. The Redis commands imply it.
		op := client.Op{Kind: client.KindIncrement, Key: []byte(inc.Key), Delta: inc.Delta(), NoSession: inc.NoSession, KeepTTL: s.IntN(3) != 0}
		d.record(counters.Result{Increment: inc}, func() reply { return d.actor(inc.Client).do(s, op) })
	})
}

func (d *counterDriver) record(res counters.Result, do func() reply) reply {
	res.Call = d.tick()
	got := do()
	res.Return = d.tick()
	switch got.outcome {
	case history.OK:
		var err error
		res.Outcome = client.OK
		if res.Value, err = strconv.ParseInt(string(got.Value), 10, 64); err != nil || got.ConditionFailed {
			res.Value = -1
		}
	case history.Failed:
		res.Outcome = client.Failed
	default:
		res.Outcome = client.Unknown
	}
	d.resultsMu.Lock()
	defer d.resultsMu.Unlock()
	d.results = append(d.results, res)
	return got
}

// finish reads each counter by adding 0.
func (d *counterDriver) finish(ctx context.Context) error {
	seen := map[string]bool{}
	for _, inc := range d.increments {
		if seen[inc.Key] {
			continue
		}
		seen[inc.Key] = true
		err := insist(ctx, fmt.Sprintf("the final increment of %q", inc.Key), func(int) error {
			op := client.Op{Kind: client.KindIncrement, Key: []byte(inc.Key)}
			got := d.record(counters.Result{Increment: inc, Final: true}, func() reply { return d.actor(inc.Client).attempt(ctx, op) })
			return unlessTooOld(got.err)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *counterDriver) check() {
	d.resultsMu.Lock()
	defer d.resultsMu.Unlock()
	acknowledged, violation := counters.Check(d.results)
	d.count("increments acknowledged", int(acknowledged))
	d.report(violation)
}

// unlessTooOld returns err, or nil if the cluster's feature level does not allow the request.
func unlessTooOld(err error) error {
	if needsUpgrade(err) {
		return nil
	}
	return err
}

// needsUpgrade reports whether a request was rejected because the cluster's feature level is too
// low.
func needsUpgrade(err error) bool { return rejectedFor(err, kvpb.Reason_FEATURE_LEVEL_TOO_LOW) }

// rejectedFor reports whether an error of gRPC or of the Go client has the given reason.
func rejectedFor(err error, reason kvpb.Reason) bool {
	for _, detail := range status.Convert(err).Details() {
		if resp, ok := detail.(*kvpb.Response); ok && resp.Reason == reason {
			return true
		}
	}
	e, ok := errors.AsType[*core.Error](err)
	return ok && e.Rejection == reason
}
