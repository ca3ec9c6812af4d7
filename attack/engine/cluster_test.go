package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// trio is a cluster of three nodes with one primary, which keeps sets.
type trio struct {
	// failover is how long the primary must be away before it is replaced, and startup how long a
	// restarted node needs until it serves.
	failover, startup time.Duration
	// forgetful makes a failover lose the last insert. With redirects, clients find the primary;
	// without, followers refuse them.
	forgetful, redirects bool
	// digest gets a text that changes with the data.
	digest func(id uint64, data string) (string, error)
	// serve, if it is not nil, takes the place of do.
	serve  func(home uint64, op driver.Op) (driver.Result, error)
	leader func(context.Context, []uint64) (uint64, error)
	reach  Reach
	keys   int

	mu      sync.Mutex
	primary uint64
	// away has the time since which a node is killed or paused, and up when it was last started.
	away, up map[uint64]time.Time
	killed   map[uint64]bool
	serving  map[uint64]bool
	sets     map[string][]string
	lastKey  string
	// mostDown is the largest number of nodes that have been killed or starting at once.
	mostDown int
	calls    []string
	script   []nemesis.ScriptStep
}

func (c *trio) Begin(context.Context, func(string)) error {
	c.primary, c.sets = 1, map[string][]string{}
	c.away, c.up, c.killed, c.serving = map[uint64]time.Time{}, map[uint64]time.Time{}, map[uint64]bool{}, map[uint64]bool{}
	return nil
}

func (c *trio) Target() nemesis.Target { return nemesis.Target{Nodes: c, Leader: c.leader} }
func (c *trio) Env(client int) driver.Env {
	return driver.Env{Node: driver.Node{ID: 1 + (client-1)%3}}
}
func (c *trio) Exits() []process.Exit                                           { return nil }
func (c *trio) Output(uint64) string                                            { return "" }
func (c *trio) OutputBetween(uint64, time.Time, time.Time) string               { return "" }
func (c *trio) Observed() verdict.Case                                          { return verdict.Case{} }
func (c *trio) Close(bool) error                                                { return nil }
func (c *trio) Visited(uint64) bool                                             { return true }
func (c *trio) DescribeCrashes([]int, time.Time, time.Time, time.Time) []string { return nil }
func (c *trio) Reach() Reach                                                    { return c.reach }
func (c *trio) Coverage(int) Coverage                                           { return Coverage{} }

func (c *trio) Members() []uint64 { return []uint64{1, 2, 3} }

func (c *trio) where(holds func(id uint64) bool) []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(c.Members(), func(id uint64) bool { return !holds(id) })
}

func (c *trio) Running() []uint64 { return c.where(func(id uint64) bool { return !c.killed[id] }) }
func (c *trio) Serving() []uint64 { return c.where(func(id uint64) bool { return c.serving[id] }) }

func (c *trio) change(call string, id uint64, do func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.elect()
	do()
	down := slices.DeleteFunc(c.Members(), func(id uint64) bool { return !c.killed[id] && time.Since(c.up[id]) >= c.startup })
	c.mostDown, c.calls = max(c.mostDown, len(down)), append(c.calls, fmt.Sprint(call, " ", id))
	return nil
}

func (c *trio) Served(id uint64, _ time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serving[id] = c.available(id)
}

func (c *trio) Kill(_ context.Context, id uint64) error {
	return c.change("kill", id, func() { c.away[id], c.killed[id], c.serving[id] = time.Now(), true, false })
}

func (c *trio) Start(_ context.Context, id uint64) error {
	return c.change("start", id, func() { c.away[id], c.killed[id], c.up[id] = time.Time{}, false, time.Now() })
}

func (c *trio) Pause(_ context.Context, id uint64) error {
	return c.change("pause", id, func() { c.away[id] = time.Now() })
}

func (c *trio) Resume(_ context.Context, id uint64) error {
	return c.change("resume", id, func() { c.away[id] = time.Time{} })
}

func (c *trio) available(id uint64) bool {
	return c.away[id].IsZero() && time.Since(c.up[id]) >= c.startup
}

func (c *trio) elect() {
	if since := c.away[c.primary]; !since.IsZero() && time.Since(since) >= c.failover {
		c.primary = c.primary%3 + 1
		if values := c.sets[c.lastKey]; c.forgetful && len(values) > 0 {
			c.sets[c.lastKey] = values[:len(values)-1]
		}
	}
}

func (c *trio) do(home uint64, op driver.Op) (res driver.Result, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.elect()
	if c.serve != nil {
		return c.serve(home, op)
	}
	if c.redirects {
		res.Node = int(c.primary)
	}
	switch {
	case !c.available(home), c.redirects && !c.available(c.primary):
		err = driver.Unsent(errors.New("connection refused"))
	case home != c.primary && !c.redirects:
		err = driver.Failed(errors.New("not the leader"), "followers refuse")
	default:
		res.Values = c.apply(op)
	}
	return res, err
}

func (c *trio) apply(op driver.Op) (values []string) {
	if op.Kind == driver.Insert {
		c.sets[op.Key], c.lastKey = append(c.sets[op.Key], op.Value), op.Key
		return nil
	}
	return slices.Clone(c.sets[op.Key])
}

// attack runs a plan for 30 s of virtual time.
func (c *trio) attack(t *testing.T, p nemesis.Plan) (res *Result, text string) {
	p.Nodes, p.Tolerates, p.For, p.Seed, p.Reactive = 3, 1, 30*time.Second, 1, true
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w, err := workload.New(workload.Options{Name: "set", Expect: "durable", Keys: c.keys})
		require.NoError(t, err)
		cfg := Config{
			Dir: dir, System: c, Workload: w, Faults: p, Course: course.New(), Clients: 6, Rate: 50,
			Timeout: time.Second, Ready: time.Minute, Settle: workload.CatchUp, Convergence: workload.CatchUp, StaleReads: true,
			Driver: driver.Func(func(_ context.Context, env driver.Env) (driver.Client, error) {
				return driver.ClientFunc(func(_ context.Context, op driver.Op) (driver.Result, error) { return c.do(uint64(env.Node.ID), op) }), nil
			}),
			SaveScript: func(script []nemesis.ScriptStep, _ time.Duration) error {
				c.script = script
				return nil
			},
		}
		if c.digest != nil {
			cfg.Digest = func(_ context.Context, id uint64) (shard, digest string, err error) {
				c.mu.Lock()
				defer c.mu.Unlock()
				digest, err = c.digest(id, fmt.Sprint(len(c.sets[c.lastKey])))
				return "", digest, err
			}
		}
		res, err = Run(t.Context(), cfg)
		require.NoError(t, err)
	})
	return res, fmt.Sprint(strings.Join(res.Details(), "\n"), res.Coverage)
}

func faults(list ...nemesis.Fault) nemesis.Plan { return nemesis.Plan{Faults: list} }

// NEMESIS-6
func TestAFaultLastsUntilASlowFailover(t *testing.T) {
	for _, redirects := range []bool{false, true} {
		for _, forgetful := range []bool{false, true} {
			c := &trio{failover: 35 * time.Second, redirects: redirects, forgetful: forgetful}
			res, text := c.attack(t, faults(nemesis.Fault{Kind: nemesis.Pause}, nemesis.Fault{Kind: nemesis.Kill}))
			require.Contains(t, text, "{failovers 2, seen as keys whose writes another node took over; the longest wait until other nodes served all keys took 35.")
			if !forgetful {
				require.Equal(t, verdict.Pass, res.Verdict.Outcome, text)
				continue
			}
			require.Equal(t, "durability/lost-writes", res.Verdict.Violations[0].Fingerprint)
			require.Contains(t, text, "1 write acknowledged through node 1 ", "only the primary acknowledges")

			again := &trio{failover: c.failover, redirects: redirects, forgetful: true}
			res, text = again.attack(t, nemesis.Plan{}.Scripted(c.script))
			require.Equal(t, verdict.Violated, res.Verdict.Outcome, text)
			require.Equal(t, c.calls, again.calls, "the saved script repeats the faults")
		}
	}
}

func TestAFailoverCountsEvenIfNoWriteFails(t *testing.T) {
	c := &trio{}
	c.serve = func(home uint64, op driver.Op) (driver.Result, error) {
		if !c.available(home) {
			return driver.Result{}, errors.New("timeout")
		}
		return driver.Result{Values: c.apply(op)}, nil
	}
	c.leader = func(context.Context, []uint64) (uint64, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.primary, nil
	}
	res, text := c.attack(t, faults(nemesis.Fault{Kind: nemesis.Pause}))
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, text)
	require.Positive(t, res.Verdict.Evidence.Count("faults that lasted until a failover had restored all keys"))
}

func TestARunWithoutAFailoverSaysWhatToChange(t *testing.T) {
	for advice, fault := range map[string]nemesis.Fault{
		"raise patience":           {Kind: nemesis.Pause},
		"remove `for` and `nodes`": {Kind: nemesis.Pause, For: time.Second},
	} {
		for required, want := range map[bool]verdict.Outcome{false: verdict.Pass, true: verdict.Vacuous} {
			p := faults(fault)
			p.RequireFailover = required
			if fault.For == 0 {
				want = verdict.Vacuous // NEMESIS-7
			}
			res, text := (&trio{failover: time.Hour, redirects: true}).attack(t, p)
			require.Equal(t, want, res.Verdict.Outcome, text)
			require.Contains(t, text, advice)
		}
	}
}

// NEMESIS-6
func TestARestartedNodeCountsAsDownUntilItServes(t *testing.T) {
	for _, redirects := range []bool{false, true} {
		c := &trio{failover: time.Second, startup: 8 * time.Second, redirects: redirects}
		res, text := c.attack(t, faults(nemesis.Fault{Kind: nemesis.Kill, For: time.Second}))
		require.Equal(t, verdict.Pass, res.Verdict.Outcome, text)
		require.GreaterOrEqual(t, len(c.calls), 6)
		require.Equal(t, 1, c.mostDown)
	}
}

func TestTheStepsOfAScriptOverlapAndWait(t *testing.T) {
	c := &trio{failover: 12 * time.Second, startup: 5 * time.Second, redirects: true}
	res, text := c.attack(t, nemesis.Plan{}.Scripted([]nemesis.ScriptStep{
		{Fault: nemesis.Fault{Kind: nemesis.Pause, Nodes: "leader", For: 40 * time.Second}},
		{Fault: nemesis.Fault{Kind: nemesis.Kill, Nodes: "3", For: time.Second}, Wait: "failover"},
		{Fault: nemesis.Fault{Kind: nemesis.Kill, Nodes: "leader", For: time.Second}, At: time.Second, Wait: "rejoin"},
	}))
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, text)
	require.Equal(t, []string{"pause 1", "kill 3", "start 3", "resume 1", "kill 2", "start 2"}, c.calls)
}

// RUNNER-2, RUNNER-7
func TestReplicasAreComparedAtTheEnd(t *testing.T) {
	var asked time.Time
	var frozen string
	for _, c := range []struct {
		third func(data string) (string, error)
		want  verdict.Outcome
		says  string
	}{
		{func(data string) (string, error) { return data, nil }, verdict.Pass, "the data of 3 nodes agrees"},
		{func(string) (string, error) { return "other", nil }, verdict.Violated, "\n  node 3: other"},
		{func(string) (string, error) { return time.Now().String(), nil }, verdict.Unknown, "keeps changing"},
		{func(string) (string, error) { return "", errors.New("syncing") }, verdict.Unknown, "node 3: syncing"},
		{func(string) (string, error) { return "", errors.ErrUnsupported }, verdict.Pass, ""},
		{func(data string) (string, error) {
			if asked.IsZero() {
				asked = time.Now()
			}
			return map[bool]string{true: "behind", false: data}[time.Since(asked) < 20*time.Second], nil
		}, verdict.Pass, "agrees"},
		{func(data string) (string, error) {
			if frozen == "" {
				frozen = data
			}
			return frozen, nil
		}, verdict.Violated, "the replicas differ"},
	} {
		digest := func(id uint64, data string) (string, error) {
			if id == 3 {
				return c.third(data)
			}
			return data, nil
		}
		res, text := (&trio{digest: digest}).attack(t, nemesis.Plan{})
		require.Equal(t, c.want, res.Verdict.Outcome, text)
		require.Contains(t, text, c.says)
	}
}

// RUNNER-7
func TestADigestThatIgnoresTheDataShowsNeitherAgreementNorDifference(t *testing.T) {
	for _, digest := range []func(uint64, string) (string, error){
		func(uint64, string) (string, error) { return "ERR not allowed", nil },
		func(id uint64, _ string) (string, error) { return fmt.Sprint("cannot connect to node ", id), nil },
	} {
		res, text := (&trio{digest: digest}).attack(t, nemesis.Plan{})
		require.Equal(t, verdict.Vacuous, res.Verdict.Outcome, text)
		require.Contains(t, text, "further writes changed no node's digest")
	}
}

// shardedTrio returns a cluster in which each node is the primary of a third of the keys, until it
// has been away for the time failover. Writes that it cannot serve have an unknown outcome, so the
// workload soon replaces their keys.
func shardedTrio(failover time.Duration) (c *trio, failovers *int) {
	c, failovers = &trio{keys: 3}, new(int)
	primaries := []uint64{1, 2, 3}
	c.serve = func(home uint64, op driver.Op) (driver.Result, error) {
		for node, since := range c.away {
			if !since.IsZero() && time.Since(since) >= failover && slices.Contains(primaries, node) {
				*failovers++
				for shard := range primaries {
					if primaries[shard] == node {
						primaries[shard] = node%3 + 1
					}
				}
			}
		}
		primary := primaries[op.Key[len(op.Key)-1]%3]
		if !c.available(home) || !c.available(primary) {
			return driver.Result{}, errors.New("timeout")
		}
		return driver.Result{Node: int(primary), Values: c.apply(op)}, nil
	}
	return c, failovers
}

// NEMESIS-6, NEMESIS-7
func TestAFaultOnAShardLastsUntilItsKeysAreServedAgain(t *testing.T) {
	c, failovers := shardedTrio(20 * time.Second)
	res, text := c.attack(t, faults(nemesis.Fault{Kind: nemesis.Pause}))
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, text)
	require.Positive(t, *failovers)
	require.EqualValues(t, *failovers, res.Verdict.Evidence.Count(nemesis.CounterFailovers))

	c, _ = shardedTrio(time.Hour)
	res, text = c.attack(t, faults(nemesis.Fault{Kind: nemesis.Pause}))
	require.Equal(t, verdict.Vacuous, res.Verdict.Outcome, text)
	require.Contains(t, text, "{failovers none, since no other node acknowledged a write of s")
}

func TestAFailingLeaderCommandDoesNotSpendTheWaitOnAFollower(t *testing.T) {
	c := &trio{failover: 20 * time.Second, redirects: true, forgetful: true}
	var asked time.Time
	c.leader = func(context.Context, []uint64) (uint64, error) {
		if asked.IsZero() {
			asked = time.Now()
		} else if time.Since(asked) < 15*time.Second {
			return 0, nil
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.primary, nil
	}
	p := faults(nemesis.Fault{Kind: nemesis.Pause})
	p.HasLeader, p.RequireFailover = true, true
	res, text := c.attack(t, p)
	require.Equal(t, "pause 1", c.calls[0])
	require.Equal(t, verdict.Violated, res.Verdict.Outcome, text)
}

// RUNNER-6
func TestASlowStartExcusesNoBrokenNode(t *testing.T) {
	for _, c := range []struct {
		slowNodes []uint64
		slowFor   time.Duration
		refusal   string
	}{
		{[]uint64{3}, 7 * time.Second, "the index is corrupt"},
		{[]uint64{3}, 7 * time.Second, "starting"},
		{[]uint64{1, 3}, 7 * time.Second, "starting"},
		{[]uint64{1, 3}, 25 * time.Second, "starting"},
	} {
		cluster := &trio{}
		var began time.Time
		cluster.serve = func(home uint64, op driver.Op) (driver.Result, error) {
			if began.IsZero() {
				began = time.Now()
			}
			switch {
			case slices.Contains(c.slowNodes, home) && time.Since(began) < c.slowFor:
				return driver.Result{}, driver.Failed(errors.New("starting"), "503")
			case home == 2 && slices.Contains(cluster.calls, "kill 2"):
				return driver.Result{}, driver.Failed(errors.New(c.refusal), "503")
			}
			return driver.Result{Values: cluster.apply(op)}, nil
		}
		kill := nemesis.ScriptStep{Fault: nemesis.Fault{Kind: nemesis.Kill, Nodes: "2", For: time.Second}, At: 10 * time.Second}
		res, text := cluster.attack(t, nemesis.Plan{}.Scripted([]nemesis.ScriptStep{kill}))
		require.Equal(t, verdict.Unknown, res.Verdict.Outcome, text)
		require.Contains(t, text, "node 2 did not")
	}
}

// RUNNER-6
func TestOnlyTheRefusalOfAFollowerExcusesAFormerLeader(t *testing.T) {
	for broken, want := range map[bool]verdict.Outcome{false: verdict.Pass, true: verdict.Unknown} {
		c := &trio{failover: time.Second}
		c.serve = func(home uint64, op driver.Op) (driver.Result, error) {
			switch {
			case !c.available(home):
				return driver.Result{}, driver.Unsent(errors.New("connection refused"))
			case broken && home == 1 && len(c.calls) > 0:
				return driver.Result{}, driver.Failed(errors.New("the index is corrupt"), "503")
			case home != c.primary:
				return driver.Result{}, driver.Failed(fmt.Errorf("ask 10.0.0.%d:80 for %s", c.primary, op.Key), "503")
			}
			return driver.Result{Values: c.apply(op)}, nil
		}
		kill := nemesis.ScriptStep{Fault: nemesis.Fault{Kind: nemesis.Kill, Nodes: "1", For: 3 * time.Second}}
		res, text := c.attack(t, nemesis.Plan{}.Scripted([]nemesis.ScriptStep{kill}))
		require.Equal(t, want, res.Verdict.Outcome, text)
		require.Equal(t, !broken, strings.Contains(text, "nodes 1, 3 gave no final read"), text)
	}
}

// RUNNER-8
func TestAClusterThatWasKeptApartIsNotBlamed(t *testing.T) {
	for apart, want := range map[bool]verdict.Outcome{false: verdict.Violated, true: verdict.Unknown} {
		c := &trio{failover: time.Second, redirects: true, forgetful: true, reach: Reach{Gaps: "port 4369 is closed", KeptApart: apart}}
		res, text := c.attack(t, faults(nemesis.Fault{Kind: nemesis.Pause}))
		require.Equal(t, want, res.Verdict.Outcome, text)
		require.Contains(t, text, "port 4369 is closed")
		require.Contains(t, text, "were lost")
	}
}
