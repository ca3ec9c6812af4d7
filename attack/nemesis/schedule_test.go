package nemesis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// randomPlan returns a valid plan with default selections, often one that barely fits.
func randomPlan(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0))
	sometimes := func(limit time.Duration) time.Duration {
		return time.Duration(r.IntN(2)) * (100*time.Millisecond + time.Duration(r.Int64N(int64(limit))))
	}
	p := Plan{Nodes: 1 + r.IntN(7), HasLeader: r.IntN(2) == 0, Quiet: sometimes(5 * time.Second), Seed: seed}
	p.Tolerates, p.Overlap, p.Series = r.IntN(p.Nodes), r.IntN(2) == 0, r.IntN(2) == 0
	for n := 1 + r.IntN(8); len(p.Faults) < n; {
		f := anyFault(Kinds()[r.IntN(len(Kinds()))])
		f.For = sometimes(8 * time.Second)
		if p.validateFault(f) == nil {
			p.Faults = append(p.Faults, f)
		}
	}
	p.For = p.needed() + sometimes(3*time.Second) + sometimes(time.Minute)
	return p
}

// NEMESIS-1 and NEMESIS-2.
func TestSchedulesKeepTheirInvariants(t *testing.T) {
	for seed := range uint64(1000) {
		p := randomPlan(seed)
		require.NoError(t, p.Validate(), "seed %d", seed)
		times, damaged := make([]int, len(p.Faults)), map[uint64]bool{}
		for k, schedule := range p.Schedules() {
			steps := slices.Collect(schedule)
			require.Equal(t, steps, slices.Collect(p.Schedules()[k]), "seed %d", seed)
			var end time.Duration
			for i, s := range steps {
				check := func(ok bool, what string) {
					if !ok {
						t.Fatalf("seed %d, step %d: %s\n%+v\n%s", seed, i, what, p, p.Describe())
					}
				}
				f := p.Faults[s.Fault]
				check(times[s.Fault] == i/len(p.tracks()[k]), "each fault comes once in a round")
				check(s.Quiet > 0 && s.At == end+s.Quiet, "a quiet period comes first")
				check(s.For == f.For || f.For == 0 && s.For >= shortest && s.For <= longFault, "the duration is as listed")
				end = s.At + s.For
				check(end <= p.For, "the fault ends in time")
				check(s.Mode != modeReset || s.Kind == Partition && times[s.Fault] > 0, "the first partition stalls")
				check(!s.Leader || p.HasLeader, "the leader can be found")
				check((len(s.Nodes) == 0) == (s.Kind == PauseClient || s.Kind == Burst), "nodes are selected")
				switch {
				case s.Kind.CutsPower():
					check(times[s.Fault] > 0 || len(s.Nodes) == p.Nodes, "the first power loss hits all nodes")
				case s.Bridge != 0:
					check(!slices.Contains(s.Nodes, s.Bridge) && len(s.others(p.Nodes)) > 0, "a bridge has two sides")
				default:
					check(len(s.Nodes) <= max(1, p.Tolerates), "the cluster tolerates the fault")
				}
				if s.Kind.Damages() {
					for _, id := range s.Nodes {
						damaged[id] = true
					}
					check(!s.Leader && len(damaged) <= p.Tolerates, "the cluster tolerates all damage together")
				}
				times[s.Fault]++
			}
		}
		require.NotContains(t, times, 0, "seed %d: each fault is injected", seed)
	}
}

func TestDefaultPartitionsVary(t *testing.T) {
	p := Plan{Nodes: 5, Tolerates: 2, HasLeader: true, For: 30 * time.Second, Faults: []Fault{{Kind: Partition}}}
	text := p.Describe()
	for _, want := range []string{"the leader is cut off", ": node ", ": nodes ", "both sides reach", "stall", "reset", "30.00s  heal"} {
		require.Contains(t, text, want)
	}
	p.Seed++
	require.NotEqual(t, text, p.Describe())
}

func TestEachShapeOfAPartitionStallsAndResets(t *testing.T) {
	type combination struct{ leader, bridge, reset bool }
	for _, c := range []struct {
		nodes     string
		hasLeader bool
		want      int
	}{{"one", false, 2}, {"", false, 4}, {"", true, 6}} {
		p := Plan{Nodes: 3, Tolerates: 1, HasLeader: c.hasLeader, For: time.Minute, Faults: []Fault{{Kind: Partition, Nodes: c.nodes}}}
		for p.Seed = range 10 {
			seen := map[combination]bool{}
			for _, s := range slices.Collect(p.Schedules()[0])[:c.want] {
				seen[combination{s.Leader, s.Bridge != 0, s.Mode == modeReset}] = true
			}
			require.Len(t, seen, c.want)
		}
	}
}

func TestSelections(t *testing.T) {
	for nodes, want := range map[string]int{"one": 1, "minority": 2, "majority": 4, "all": 6, "leader": 0, "6, 1,2": 3} {
		p := Plan{Nodes: 6, HasLeader: true, For: time.Minute, Faults: []Fault{{Kind: Kill, Nodes: nodes}}}
		require.NoError(t, p.Validate())
		for s := range p.Schedules()[0] {
			require.Len(t, s.Nodes, want, nodes)
			require.Equal(t, nodes == "leader", s.Leader)
		}
	}
}

func TestLinksOfNetworkFaults(t *testing.T) {
	both := func(ids ...uint64) (links []relay.Link) {
		for pair := range slices.Chunk(ids, 2) {
			links = append(links, relay.Link{From: pair[0], To: pair[1]}, relay.Link{From: pair[1], To: pair[0]})
		}
		return links
	}
	require.ElementsMatch(t, both(2, 1, 2, 3), Step{Nodes: []uint64{2}}.links(3))
	require.ElementsMatch(t, both(1, 3, 1, 4, 2, 3, 2, 4), Step{Nodes: []uint64{1, 2}}.links(4))
	require.ElementsMatch(t, both(2, 3), Step{Nodes: []uint64{2}, Bridge: 1}.links(3))
	require.ElementsMatch(t, both(1, 2, 1, 3, 2, 3), Step{Nodes: []uint64{1, 2, 3}}.links(3))
	require.Equal(t, []relay.Link{{From: relay.Outside, To: 1}}, Step{Nodes: []uint64{1}}.links(1))
}

func TestMistakesNameTheirSetting(t *testing.T) {
	for _, c := range []struct {
		nodes      int
		fault      Fault
		path, says string
	}{
		{0, Fault{Kind: Kill}, "nodes", "at least one node"},
		{3, Fault{}, "faults.1.kind", "needs a kind"},
		{3, Fault{Kind: "powerloss"}, "faults.1.kind", `did you mean "power-loss"?`},
		{3, Fault{Kind: Kill, For: -time.Second}, "faults.1.for", "between 1ms and"},
		{3, Fault{Kind: Kill, For: 1<<63 - 1}, "faults.1.for", "between 1ms and"},
		{3, Fault{Kind: Kill, For: time.Minute}, "for", "needs at least 1m0.75s"},
		{3, Fault{Kind: Kill, Delay: time.Second}, "faults.1.delay", "use for"},
		{3, Fault{Kind: Kill, Offset: time.Second}, "faults.1.offset", `only the fault "clock"`},
		{3, Fault{Kind: Clock, Offset: -1 << 63}, "faults.1.offset", "must be within"},
		{3, Fault{Kind: Delay, Delay: 50}, "faults.1.delay", "but is 50ns"},
		{3, Fault{Kind: Kill, Nodes: "majorty"}, "faults.1.nodes", `did you mean "majority"?`},
		{3, Fault{Kind: Kill, Nodes: "1,"}, "faults.1.nodes", "IDs such as"},
		{3, Fault{Kind: Kill, Nodes: "0"}, "faults.1.nodes", "no node 0"},
		{3, Fault{Kind: Kill, Nodes: "4"}, "faults.1.nodes", "no node 4"},
		{3, Fault{Kind: Kill, Nodes: "1,1"}, "faults.1.nodes", "twice"},
		{3, Fault{Kind: Kill, Nodes: "leader"}, "faults.1.nodes", "requires the setting leader"},
		{2, Fault{Kind: Kill, Nodes: "minority"}, "faults.1.nodes", "no minority"},
		{3, Fault{Kind: PauseClient, Nodes: "one"}, "faults.1.nodes", "takes no nodes"},
		{1, Fault{Kind: Partition}, "faults.1", "at least 2 nodes"},
		{1, Fault{Kind: Wipe}, "faults.1", "raise tolerates"},
	} {
		p := Plan{Nodes: c.nodes, For: time.Minute, Faults: []Fault{{Kind: Pause}, c.fault}}
		var err *driver.SettingError
		require.ErrorAs(t, p.Validate(), &err, c.says)
		require.Equal(t, c.path, strings.Join(err.Path, "."), c.says)
		require.ErrorContains(t, err, c.says)
		require.Empty(t, p.Schedules())
	}
	for _, kind := range Kinds() {
		p := once(anyFault(kind))
		require.ErrorContains(t, p.Check(Target{}), string(kind)+" cannot be applied")
		require.NoError(t, p.Check(newFake(3).target()))
	}
}

func TestEveryScheduleMakesAValidScript(t *testing.T) {
	for seed := range uint64(300) {
		p := randomPlan(seed)
		p.Reactive = p.Nodes > 1
		script := []ScriptStep{}
		var original []Step
		for _, schedule := range p.Schedules() {
			for s := range schedule {
				original, script = append(original, s), append(script, p.scriptStep(s, s.At))
			}
		}
		scripted := p.Scripted(script)
		require.NoError(t, scripted.Validate(), "seed %d", seed)
		for i, s := range scripted.scriptSteps() {
			require.Equal(t, p.describe(original[i]), scripted.describe(s), "seed %d", seed)
		}
	}
}
