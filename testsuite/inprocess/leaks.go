package inprocess

import (
	"context"
	"fmt"
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/bubble"
)

// OracleLeaks requires that a node releases the memory that it has charged to clients and peers,
// and the slots of all its semaphores. A leak harms nobody within a short run, but in the end the
// node rejects all requests as overloaded.
const OracleLeaks = "leaks"

// leakBound is how long a node may hold memory for a client that is gone. It allows for connections
// that end only with a timeout, and for requests that wait for theirs.
const leakBound = time.Minute

// AwaitRelease waits until a node whose clients are closed or idle holds nothing for them. Its own
// clients are idle between their keep-alives.
func AwaitRelease(ctx context.Context, h Prober, n *Node) {
	deadline := time.Now().Add(leakBound)
	for pause := time.Millisecond; n.Server() != nil; pause = min(2*pause, 5*time.Second) {
		_, _, body, err := h.Get(ctx, n, "/metrics")
		if err != nil {
			return // the node has stopped
		}
		_, gauges, err := ParseMetrics(body)
		if err == nil {
			err = heldMemory(gauges)
		}
		switch {
		case err == nil:
			n.Cluster.Run.Count("nodes that released all memory", 1)
			return
		case time.Now().After(deadline):
			n.Violate(OracleLeaks, "memory", "has had no calls for %v, but %v", leakBound, err)
			return
		}
		time.Sleep(pause)
	}
}

// heldMemory returns an error that describes memory which is charged without a reason, or nil.
func heldMemory(gauges map[string]float64) error {
	const clientMemory = "holdfast_client_memory_bytes"
	all := slices.Sorted(maps.Keys(gauges))
	if !slices.ContainsFunc(all, func(series string) bool { return strings.HasPrefix(series, clientMemory) }) {
		return fmt.Errorf("%s is missing", clientMemory)
	}
	for _, series := range all {
		labels, isQueue := strings.CutPrefix(series, "holdfast_peer_queued_bytes")
		switch bytes := gauges[series]; {
		case bytes == 0:
		case strings.HasPrefix(series, clientMemory):
			return fmt.Errorf("%s is %v", series, bytes)
		case isQueue && gauges["holdfast_peer_queued_messages"+labels] == 0:
			return fmt.Errorf("%s is %v although the queue is empty", series, bytes)
		}
	}
	return nil
}

// semaphoreSites has, for each bubble of a run, a *sync.Map from its semaphores to the places in
// the code that have created them.
var semaphoreSites sync.Map

func init() {
	semaphore.OnNew = func(s semaphore.Semaphore) {
		if sites, isRun := semaphoreSites.Load(bubble.Name()); isRun {
			_, file, line, _ := runtime.Caller(2)
			sites.(*sync.Map).Store(s, fmt.Sprintf("%s/%s:%d", path.Base(path.Dir(file)), path.Base(file), line))
		}
	}
}

// watchSemaphores notes the semaphores that the caller's bubble creates. The function that it
// returns requires that they are all free, and must be called when all goroutines have ended.
func (r *Run) watchSemaphores() (requireFree func()) {
	var sites sync.Map
	semaphoreSites.Store(bubble.Name(), &sites)
	return func() {
		semaphoreSites.Delete(bubble.Name())
		var leaking []string
		for s, site := range sites.Range {
			r.Count("semaphores inspected", 1)
			if len(s.(semaphore.Semaphore)) > 0 {
				leaking = append(leaking, site.(string))
			}
		}
		if len(leaking) > 0 {
			slices.Sort(leaking)
			r.Report(verdict.Violationf(OracleLeaks, "slots", "all nodes have stopped, but these semaphores still have holders: %v", leaking))
		}
	}
}
