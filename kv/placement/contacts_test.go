package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

func (r *rig) status(id uint64) nodeStatus { return r.d.status(r.now, r.state().Node(id)) }

// Goal: a node is dead after DeadAfter without a report, counted from when the driver knew it, and
// ineligible earlier.
func TestSilentNodesDieAfterAWhile(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 1}, 1, 2)
	r.step()
	require.Equal(t, []bool{false, false, false}, []bool{r.status(1).dead, r.status(1).recent, r.status(1).eligible})
	r.report(1)
	require.True(t, r.status(1).eligible)
	r.after(4 * time.Second)
	require.False(t, r.status(1).recent)
	require.True(t, r.status(1).inRing())
	r.after(6 * time.Second)
	require.True(t, r.status(1).dead)
	require.True(t, r.status(2).dead, "it never reported")

	r.do(Join(r.state(), plain(3), false, Evidence{}))
	r.step()
	require.False(t, r.status(3).dead, "the driver has just learned of it")
	r.after(10 * time.Second)
	require.True(t, r.status(3).dead)
}

// Goal: reports from another store than that in the table do not keep a node alive.
func TestOnlyTheLogOfTheTableCounts(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 1}, 1, 2)
	r.step()
	for range 11 {
		r.pass(1, 1)
		r.d.HandleReport(r.now, Report{Node: 2, Store: 201})
	}
	require.True(t, r.status(2).dead)
	require.Equal(t, []UnknownStore{{Node: 2, Store: 201}}, r.d.Progress(r.now, r.state()).UnknownStores)
	r.do(Join(r.state(), withStore(2, 201), true, r.d.Evidence(r.now, r.state(), 2)))
	require.True(t, r.status(2).eligible)
}

// Goal: each death doubles the probation, up to a limit; living as long again resets it.
func TestFlappingIsDamped(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 1}, 1, 2)
	r.report(2)
	wait := func() (d time.Duration) {
		r.pass(9, 1)
		r.pass(1, 1, 2)
		for !r.status(2).eligible {
			r.pass(1, 2)
			d += time.Second
		}
		return d
	}
	var waits []time.Duration
	for range 9 {
		waits = append(waits, wait()/time.Second)
	}
	require.Equal(t, []time.Duration{2, 4, 8, 16, 32, 64, 128, 128, 128}, waits)
	r.pass(128, 2)
	require.Equal(t, 2*time.Second, wait())
}

// Goal: PLACE-9, unknown stores are limited, and never displace a node of the table.
func TestStrangersAreForgotten(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 1}, 1, 2)
	r.report(1)
	r.step()
	for i := range uint64(3 * maxContacts) {
		r.after(time.Millisecond)
		r.d.HandleReport(r.now, Report{Node: 5 + i%7, Store: 1000 + i})
	}
	require.Len(t, r.d.contacts, maxContacts)
	require.Contains(t, r.d.contacts, origin{1, 100})
	require.Contains(t, r.d.contacts, origin{2, 200})
}

// Goal: the deadline is the next death or end of probation, soon after a report, and never without
// a cluster.
func TestDeadlineIsWhenSomethingChanges(t *testing.T) {
	at := func(seconds float64) env.Instant { return env.Instant(seconds * float64(time.Second)) }
	d := New(testConfig(), 0)
	d.Step(5, newLedger(t).state())
	require.Equal(t, env.Never, d.Deadline())

	r := newRig(t, Cluster{Partitions: 1, Replicas: 1}, 1, 2)
	r.now = at(1)
	r.step()
	require.Equal(t, at(3), r.d.Deadline(), "it must not seem paused")
	r.now = at(2)
	r.report(1)
	require.Equal(t, at(1.25), r.d.Deadline(), "a report")
	r.pass(7, 1)
	r.now = at(9.5)
	r.step()
	require.Equal(t, at(10), r.d.Deadline(), "the driver is no longer new")
	r.now = at(10)
	r.step()
	require.Equal(t, at(11), r.d.Deadline(), "node 2 dies, known since 1s")
	r.now = at(11.5)
	r.report(2)
	r.now = at(12)
	r.step()
	require.Equal(t, at(13.5), r.d.Deadline(), "the probation of node 2 ends")
}

// Goal: a driver that was paused does not count the pause as silence of the nodes.
func TestSleepIsNotSilence(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 1}, 1, 2)
	r.report(1, 2)
	r.step()
	r.after(time.Hour)
	r.report(1)
	r.step()
	require.False(t, r.status(2).dead)
	require.False(t, r.status(2).recent)
	require.True(t, r.status(1).eligible, "it did not flap")
	r.pass(10, 1)
	require.True(t, r.status(2).dead)
}

// Goal: invalid configurations are rejected. Method: one wrong number at a time.
func TestDriverConfigIsChecked(t *testing.T) {
	good := DefaultDriverConfig()
	require.NoError(t, good.Check())
	for _, spoil := range []func(*DriverConfig){
		func(c *DriverConfig) { c.ReportEvery = 0 }, func(c *DriverConfig) { c.DeadAfter = 3 * time.Second },
		func(c *DriverConfig) { c.FlapDamping = -1 }, func(c *DriverConfig) { c.MaxMoves = 0 },
		func(c *DriverConfig) { c.MaxMoves = 65 }, func(c *DriverConfig) { c.MaxMovesPerNode = 0 },
	} {
		c := good
		spoil(&c)
		require.Error(t, c.Check())
		require.Panics(t, func() { New(c, 0) })
	}
}
