package clients

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// servingNodes has the nodes that answer after healing. Some nodes stay dead or were removed, and a
// scene of many calls would hardly ever succeed if each call could go to one of those.
type servingNodes struct {
	mu    sync.Mutex
	nodes []int
}

// follow probes all nodes until stop is called.
func (v *servingNodes) follow(ctx context.Context, a *actor) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	for node := 1; node <= a.run.plan.Machines() && a.run.cfg.DialGRPC != nil; node++ {
		a.run.background.Go(func() {
			for running := true; running; running = sleep.For(ctx, time.Second) {
				probing, cancel := context.WithTimeout(ctx, a.config.RequestTimeout)
				_, got := callStore(probing, storeFront{a, node}, storepb.StoreClient.Get, &storepb.GetRequest{Key: []byte("ready")})
				cancel()
				v.mu.Lock()
				v.nodes = slices.DeleteFunc(v.nodes, func(other int) bool { return other == node })
				if got.err == nil {
					v.nodes = append(v.nodes, node)
				}
				v.mu.Unlock()
			}
		})
	}
	return stop
}

// pick returns a node that is known to serve, or else any of the first n.
func (v *servingNodes) pick(s *rand.Rand, n int) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.nodes) > 0 {
		return v.nodes[s.IntN(len(v.nodes))]
	}
	return 1 + s.IntN(n)
}

// known reports whether any node is known to serve, which is only the case after healing.
func (v *servingNodes) known() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.nodes) > 0
}
