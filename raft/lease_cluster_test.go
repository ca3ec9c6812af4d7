package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft/confchange"
)

// testDrift is the bound on clock rates in the tests of leases, in parts per million.
const testDrift = 200_000

// drifting is a cluster whose replicas have clocks with an offset and a rate within testDrift.
// Disks are instant. Like any cluster, it checks that no read is granted below the commit index at
// its request.
type drifting struct {
	*cluster
	nextRead uint64
	newest   map[ReplicaID]ReadGrant
	// waiting has the reads of each replica that have not ended, oldest first.
	waiting map[ReplicaID][]uint64

	byLease, byRound, far, handed, lost int
}

func newDrifting(t require.TestingT, n int, seed uint64, change func(*Config)) *drifting {
	d := &drifting{
		cluster: newCluster(t, n, seed, both(leases, change)), newest: map[ReplicaID]ReadGrant{}, waiting: map[ReplicaID][]uint64{},
	}
	d.lose, d.late, d.delay = 3, 5, 2*time.Millisecond
	d.each, d.onOutput = d.serve, d.inspect
	d.clocks = map[ReplicaID]clock{}
	for _, id := range d.ids {
		d.clocks[id] = clock{rate: 1_000_000 + []int64{-testDrift, 0, testDrift}[d.rng.IntN(3)]}
		d.restart(id)
	}
	return d
}

// restart starts a replica again with a new offset of its clock, a new seed, and nothing applied.
func (d *drifting) restart(id ReplicaID) {
	d.crash(id)
	cfg := d.cfgs[id]
	cfg.Seed = d.rng.Uint64()
	d.cfgs[id], d.applied[id] = cfg, 0
	d.clocks[id] = clock{base: time.Duration(d.rng.Int64N(int64(time.Hour))), rate: d.clocks[id].rate}
	delete(d.newest, id)
	delete(d.waiting, id)
	d.start(id)
}

// inspect counts transfers and reads. It checks that granted indexes do not go back, and that
// grants and drops are in the order of the requests.
func (d *drifting) inspect(r *Raft, out *Output) {
	d.handed += len(of(out.Messages, MsgTimeoutNow))
	id, grants, drops := r.ID(), out.Reads, out.DroppedReads
	for len(grants)+len(drops) > 0 {
		next := d.waiting[id][0]
		d.waiting[id] = d.waiting[id][1:]
		if len(drops) > 0 && drops[0] == next {
			drops = drops[1:]
			d.lost++
			continue
		}
		require.NotEmpty(d.t, grants)
		g := grants[0]
		grants = grants[1:]
		require.Equal(d.t, next, g.ID, "reads end in the order in which they came")
		require.GreaterOrEqual(d.t, g.Index, d.newest[id].Index, "granted indexes do not go back")
		d.newest[id] = g
		switch {
		case r.Role() != Leader:
			d.far++
		case r.holdsLease():
			d.byLease++
		default:
			d.byRound++
		}
	}
}

func (d *drifting) readAt(id ReplicaID) {
	d.nextRead++
	d.waiting[id] = append(d.waiting[id], d.nextRead)
	d.read(d.nodes[id], d.nextRead)
}

func (d *drifting) proposeAt(id ReplicaID) { d.propose(d.nodes[id], "x") }

// fault causes one fault that tests leases: a partition, a restart, a transfer, a change of voters.
func (d *drifting) fault() {
	id, other := d.ids[d.rng.IntN(len(d.ids))], d.ids[d.rng.IntN(len(d.ids))]
	for _, l := range d.ids {
		// Leaders are who matters.
		if d.nodes[l].Role() == Leader && d.rng.IntN(2) == 0 {
			id = l
		}
	}
	isolate := func(but ReplicaID) {
		for _, o := range d.ids {
			d.cut[[2]ReplicaID{id, o}], d.cut[[2]ReplicaID{o, id}] = o != but, o != but
		}
	}
	switch d.rng.IntN(9) {
	case 0:
		d.cut[[2]ReplicaID{id, other}], d.cut[[2]ReplicaID{other, id}] = true, d.rng.IntN(2) == 0
	case 1:
		isolate(0)
	case 2:
		isolate(other)
	case 3:
		// What it forgot matters if its leader is partitioned just then.
		if d.rng.IntN(2) == 0 {
			isolate(0)
		}
		d.restart(other)
	case 4:
		if d.nodes[id].Transfer(d.clock(id), 0) == nil {
			d.after(id)
		}
		isolate(other)
	case 5:
		kind := []confchange.Kind{confchange.Demote, confchange.Promote, confchange.Promote}[d.rng.IntN(3)]
		_ = d.change(d.nodes[id], changed(kind, other)) // it may be refused
	default:
		clear(d.cut)
	}
}

// schedule runs faults by seed with writes and reads everywhere all the time.
func (d *drifting) schedule(steps int) {
	for range steps {
		switch x := d.rng.IntN(100); {
		case x < 60:
			d.step()
		case x < 70:
			d.proposeAt(d.ids[d.rng.IntN(len(d.ids))])
		case x < 98:
			d.readAt(d.ids[d.rng.IntN(len(d.ids))])
		default:
			d.fault()
		}
	}
}

// Claim (dissertation §6.4.1, LEASE-01 to LEASE-10, READ-10): no read is stale under maximum clock
// drift, with leases, follower reads, transfers and faults. Method: random schedules.
func TestNoReadIsStaleThoughClocksDrift(t *testing.T) {
	var all drifting
	changes := 0
	for seed := range uint64(90) {
		d := newDrifting(t, []int{3, 5, 3, 4}[seed%4], seed, func(c *Config) { c.PreVote = seed%5 != 1 })
		d.schedule(2500)
		all.byLease, all.byRound, all.far = all.byLease+d.byLease, all.byRound+d.byRound, all.far+d.far
		all.handed, all.lost, changes = all.handed+d.handed, all.lost+d.lost, changes+d.changes
		clear(d.cut)
		before := len(d.commits)
		for i := 0; len(d.commits) < before+3; i++ {
			require.Less(t, i, 300, "seed %d: once the faults end the group commits again", seed)
			d.run(testElection / 10)
			d.proposeAt(d.ids[i%len(d.ids)])
		}
	}
	t.Logf("%d reads by lease, %d by rounds, %d on followers, %d dropped; %d words of transfers, %d changes",
		all.byLease, all.byRound, all.far, all.lost, all.handed, changes)
	require.Greater(t, all.byLease, 2000)
	require.Greater(t, all.byRound, 100)
	require.Greater(t, all.far, 2000)
	require.Greater(t, all.handed, 100)
	require.Greater(t, changes, 30)
}

// Claim: a restarted voter still backs a lease. Method: one follower has long lost the leader and
// campaigns; the other restarts when the leader, with a lease, is isolated.
func TestRestartedVoterKeepsTheLease(t *testing.T) {
	granted := 0
	for seed := range uint64(60) {
		d := newDrifting(t, 3, seed, func(c *Config) { c.PreVote = seed%2 == 0 })
		var leader ReplicaID
		for i := 0; leader == 0; i++ {
			require.Less(t, i, 1000)
			d.run(testElection / 10)
			for id, r := range d.nodes {
				if r.Role() == Leader && r.holdsLease() {
					leader = id
				}
			}
		}
		lost, voter := leader%3+1, (leader+1)%3+1
		d.cut[[2]ReplicaID{leader, lost}], d.cut[[2]ReplicaID{lost, leader}] = true, true
		d.run(4*testElection + time.Duration(d.rng.Int64N(int64(testElection))))
		d.cut[[2]ReplicaID{leader, voter}], d.cut[[2]ReplicaID{voter, leader}] = true, true
		d.restart(voter)
		for range 100 {
			d.run(testElection / 50)
			d.proposeAt(lost)
			d.proposeAt(voter)
			d.readAt(leader)
		}
		granted += d.byLease
	}
	require.Greater(t, granted, 200, "the leader grants reads after it was cut off")
}
