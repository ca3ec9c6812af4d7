package operations

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

const (
	// A canary waits for canaryPause between two calls. A call may take longer than a leader that is
	// not stuck takes for a write.
	canaryPause, canaryTimeout = 300 * time.Millisecond, health.StuckAfter + time.Second
	// starvedAfter is enough for a leader to notice that it is stuck, and for another to take over.
	starvedAfter = 3 * health.StuckAfter
	// largeCanaryValue needs two packets, and is within the limit of every plan.
	largeCanaryValue = 2 << 10
	// There is a canary for at most maxCanaries partitions. It has coldKeys keys from before the
	// faults.
	maxCanaries, coldKeys = 4, 4
)

// canaries write to some partitions all the time, and compare the outcome with the statuses of the
// nodes (OracleHonesty).
type canaries struct {
	r      *inprocess.Run
	client *client.Client
	all    []*canary
}

type canary struct {
	group  uint64
	random *rand.Rand
	// touchesCold is set if the canary reads and overwrites the cold keys.
	touchesCold bool
	cold        [][]byte
	tried       int

	mu sync.Mutex
	// served is when a write last succeeded or was rejected for lack of space, or when the canary
	// began. steadySince is since when none has failed.
	served, steadySince time.Time
	lastError           error
	// available and unavailable are when the statuses last said so.
	available, unavailable time.Time
}

// newCanaries writes the cold keys.
func newCanaries(ctx context.Context, r *inprocess.Run, random *rand.Rand) (_ *canaries, err error) {
	cs := &canaries{r: r}
	if cs.client, err = r.Operator.DialUnlimited(ctx); err != nil {
		return nil, err
	}
	partitions, touchesCold := 1, random.IntN(2) == 0
	if r.Plan.Sharded() {
		partitions = min(r.Plan.Sharding.Partitions, maxCanaries)
	}
	err = inprocess.Persist(ctx, func(ctx context.Context) error { return inprocess.ErrorOf(cs.client.Put(ctx, []byte("canary"), nil)) })
	for group := 1; group <= partitions && err == nil; group++ {
		c := &canary{group: uint64(group), random: r.Stream(fmt.Sprint("canary/", group)), touchesCold: touchesCold}
		cs.all = append(cs.all, c)
		for len(c.cold) < coldKeys && err == nil {
			key := cs.nextKey(c)
			c.cold = append(c.cold, key)
			err = inprocess.Persist(ctx, func(ctx context.Context) error {
				return inprocess.ErrorOf(cs.client.Put(ctx, key, c.value(largeCanaryValue)))
			})
		}
	}
	if err != nil {
		cs.close()
	}
	return cs, err
}

func (cs *canaries) close() { _ = cs.client.Close() }

// nextKey returns a new key in the canary's partition.
func (cs *canaries) nextKey(c *canary) []byte {
	for {
		c.tried++
		key := fmt.Appendf(nil, "canary/%d", c.tried)
		if partition, _ := cs.client.PartitionOf(key); uint64(max(partition, 1)) == c.group {
			return key
		}
	}
}

// value returns bytes that do not compress.
func (c *canary) value(size int) []byte {
	value := make([]byte, size)
	for i := range value {
		value[i] = byte(c.random.Uint32())
	}
	return value
}

// run makes calls until ctx ends.
func (cs *canaries) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, c := range cs.all {
		c.mu.Lock()
		now := time.Now()
		c.served, c.steadySince, c.available, c.unavailable = now, now, now, now
		c.mu.Unlock()
		running.Go(func() {
			for sleep.For(ctx, canaryPause) {
				cs.call(ctx, c)
			}
		})
	}
	running.Wait()
}

func (cs *canaries) call(whole context.Context, c *canary) {
	key, size := cs.nextKey(c), 16
	if c.random.IntN(3) == 0 {
		size = largeCanaryValue
	}
	ctx, cancel := context.WithTimeout(whole, canaryTimeout)
	defer cancel()
	if c.touchesCold && c.random.IntN(3) == 0 {
		key = c.cold[c.random.IntN(coldKeys)]
		reading, cancel := context.WithTimeout(ctx, canaryPause)
		_, _ = cs.client.Get(reading, key) // It only has to meet the damage.
		cancel()
	}
	_, err := cs.client.Put(ctx, key, c.value(size))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.served = time.Now()
	case errors.Is(err, client.ErrNoSpace): // That is a proper response, but shows no commit.
		c.served, c.steadySince = time.Now(), time.Now()
	case whole.Err() == nil:
		c.steadySince, c.lastError = time.Now(), err
	}
}

func (c *canary) starved(now time.Time) bool { return now.Sub(c.served) >= starvedAfter }

// compare checks that a partition is called unavailable if its writes keep failing, and available
// if they keep succeeding.
func (cs *canaries) compare(statuses []*kvpb.NodeStatus) {
	for _, c := range cs.all {
		_, leader := scenario.LeaderOf(statuses, c.group)
		if aspect, text := c.compare(time.Now(), leader == nil || leader.Stuck); aspect != "" {
			cs.r.Report(verdict.Violationf(OracleHonesty, aspect, "partition %d: %s\n%s", c.group, text, cs.r.Cluster.Describe()))
			return
		}
		if leader.GetStuck() {
			cs.r.Count("stuck leaders seen", 1)
		}
	}
}

func (c *canary) compare(now time.Time, unavailable bool) (aspect, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if unavailable {
		c.unavailable = now
	} else {
		c.available = now
	}
	switch steady := c.served.Sub(c.steadySince); {
	case c.starved(now) && now.Sub(c.unavailable) >= starvedAfter:
		return "hidden-outage", fmt.Sprintf("no write has succeeded for %v, but the status shows a working leader: %v", starvedAfter, c.lastError)
	case steady >= health.StuckAfter && c.served.Sub(c.available) >= health.StuckAfter:
		return "false-alarm", fmt.Sprintf("all writes have succeeded for %v, but the status shows no working leader", steady)
	}
	return "", ""
}
