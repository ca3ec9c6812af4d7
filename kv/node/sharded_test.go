package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// shard returns the only initial member of a sharded cluster.
func shard(t require.TestingT, partitions int) *rig {
	r := &rig{t: t, cfg: DefaultConfig(), disk: netsim.NewDisk(1, netsim.DiskConfig{}), wall: 1000}
	r.cfg.ID, r.cfg.Cluster, r.cfg.ClusterName, r.cfg.Start, r.cfg.Address = 1, 9, "test", StartBootstrap, "here"
	r.cfg.Members = []Member{{ID: 1, ClientAddress: "here"}}
	r.cfg.Sharding = Sharding{
		Partitions: partitions, Replicas: 3, ReportEvery: time.Second, Driver: placement.DefaultDriverConfig(),
	}
	require.NoError(t, r.start())
	return r
}

// pass lets time pass, from deadline to deadline.
func (r *rig) pass(d time.Duration) {
	for end := r.now.Add(d); r.now < end; {
		r.now = min(end, max(r.armed, r.now.Add(time.Millisecond)))
		r.n.Tick()
		r.settle()
	}
}

// formed is a cluster of one node that leads all partitions.
func formed(t require.TestingT, partitions int) *rig {
	r := shard(t, partitions)
	r.pass(5 * time.Second)
	led := 0
	for rep := range r.n.Replicas() {
		if rep.Raft().Role() == raft.Leader {
			led++
		}
	}
	require.Equal(t, partitions+1, led, "all partitions and the metadata group are led")
	return r
}

// newJoiner starts node 3, with an empty disk, to join the cluster of r.
func (r *rig) newJoiner() *rig {
	joiner := &rig{t: r.t, cfg: r.cfg, disk: netsim.NewDisk(1, netsim.DiskConfig{}), wall: 1000}
	joiner.cfg.ID, joiner.cfg.Start, joiner.cfg.Join = 3, StartAsIs, true
	require.NoError(r.t, joiner.start())
	return joiner
}

// keyOf is a key of a partition.
func (r *rig) keyOf(partition uint64) string {
	c := r.n.Table().Cluster
	for i := 0; ; i++ {
		if k := fmt.Sprintf("k%d", i); uint64(hashing.Partition(c.Seed, c.Partitions, []byte(k))) == partition {
			return k
		}
	}
}

// in sends a request to a partition, and returns the response.
func (r *rig) in(partition uint64, req *kvpb.Request) *kvpb.Response {
	req.Partition = partition
	c := r.call(req)
	r.settle()
	r.pass(10 * time.Millisecond)
	require.Len(r.t, c.responses, 1)
	return c.responses[0]
}

// Goal: NODE-14, each key is served by its partition only. Method: put a key into each partition,
// and read it from all.
func TestEachKeyIsServedByItsPartitionAlone(t *testing.T) {
	r := formed(t, 4)
	for p := uint64(1); p <= 4; p++ {
		key := r.keyOf(p)
		require.Equal(t, kvpb.Code_OK, r.in(p, putting(key, "v")).Code)
		for other := uint64(1); other <= 4; other++ {
			resp := r.in(other, reading(key))
			if other == p {
				require.Equal(t, "v", string(resp.Results[0].Value))
				continue
			}
			require.Equal(t, kvpb.Code_INVALID, resp.Code)
			require.Contains(t, resp.Message, fmt.Sprintf("is in partition %d", p))
			require.Equal(t, kvpb.Code_INVALID, r.in(other, putting(key, "w")).Code)
		}
		resp := r.in(0, reading(key))
		require.Equal(t, p, resp.Partition, "without a partition, the key selects it")
		scan := r.in(p, &kvpb.Request{Kind: kvpb.RequestKind_SCAN, ScanPrefix: []byte("k")})
		require.Len(t, scan.Pairs, 1)
		require.Equal(t, key, string(scan.Pairs[0].Key))
	}
	for _, wrong := range []*kvpb.Request{
		{Kind: kvpb.RequestKind_OPEN_SESSION},
		{Kind: kvpb.RequestKind_SCAN},
		{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: 5},
		{Kind: kvpb.RequestKind_READ, Partition: placement.MetaGroup, Ops: []*kvpb.Op{op(kvpb.OpKind_GET, "cluster", "")}},
	} {
		require.Equal(t, kvpb.Code_INVALID, r.in(wrong.Partition, wrong).Code, "%v", wrong)
	}
}

// Goal: clients get the table, with the leaders, and its version with each rejection.
func TestClientsLearnWherePartitionsAre(t *testing.T) {
	r := shard(t, 2)
	require.Equal(t, kvpb.Code_UNAVAILABLE, r.in(0, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}).Code)
	require.Equal(t, kvpb.Code_UNAVAILABLE, r.in(1, putting("k", "v")).Code)
	r = formed(t, 2)
	table := r.in(0, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}).Table
	require.Equal(t, uint32(2), table.Partitions)
	require.Len(t, table.Places, 2)
	for _, p := range table.Places {
		require.Equal(t, []uint64{1}, p.Replicas)
		require.Equal(t, uint64(1), p.Leader)
	}
	r.n.life.Destroy(1, 1)
	r.settle()
	resp := r.in(1, putting(r.keyOf(1), "v"))
	require.Equal(t, kvpb.Code_WRONG_PARTITION, resp.Code)
	require.Equal(t, table.Version, resp.TableVersion)
}

// Goal: NODE-11, a destroyed replica has a tombstone before its data is deleted, and is never
// created again. Method: crash after each job.
func TestADestroyedReplicaStaysDestroyed(t *testing.T) {
	for steps := range 4 {
		r := formed(t, 2)
		require.Equal(t, kvpb.Code_OK, r.in(1, putting(r.keyOf(1), "v")).Code)
		require.NoError(t, r.engine.Flush())
		g := r.n.groups.get(1)
		r.n.life.Destroy(g.id, g.replica.ID())
		r.turn()
		for range steps {
			_ = r.run(env.LaneWAL) || r.run(env.LaneSnapshot)
		}
		r.disk.PowerLoss()
		require.NoError(t, r.start())
		r.pass(3 * time.Second)
		require.Equal(t, steps == 0, r.n.Replica(1) != nil, "step %d", steps)
		if steps == 0 {
			continue
		}
		lo, hi := []byte{0, 0, 0, 0, 0, 0, 0, 1}, []byte{0, 0, 0, 0, 0, 0, 0, 2}
		require.NoError(t, r.engine.Scan(lo, hi, func(k, _ []byte) bool {
			require.Fail(t, "the engine still has data of it", "%x", k)
			return false
		}))
		r.hear(2, raft.Message{Type: raft.MsgHeartbeat, Group: 1, From: 2, To: 1, Term: 9, Join: 55})
		require.Nil(t, r.n.Replica(1))
		r.learn(2, func(*placement.State) {})
		next := raft.MakeReplicaID(1, 1)
		r.hear(2, raft.Message{Type: raft.MsgHeartbeat, Group: 1, From: 2, To: next, Term: 9, Join: 55})
		require.NotNil(t, r.n.Replica(1), "a later generation may begin")
	}
}

// Goal: a removed node destroys a replica without any state, whose entry was lost; other replicas
// are left to the driver.
func TestRemovedNodeKeepsNoEmptyReplica(t *testing.T) {
	first := formed(t, 2)
	table := *first.n.Table()
	for _, state := range []placement.NodeState{placement.Draining, placement.Removed} {
		r := first.newJoiner()
		begin := func(group raft.GroupID) raft.ReplicaID {
			id := raft.MakeReplicaID(3, 2)
			r.hear(1, raft.Message{Type: raft.MsgHeartbeat, Group: group, From: 1, To: id, Term: 2, Join: 55})
			require.NotNil(t, r.n.Replica(group))
			return id
		}
		begin(1)
		r.hear(1, raft.Message{Type: raft.MsgHeartbeat, Group: 2, From: 1, To: begin(2), Term: 2, Join: 55})
		require.Positive(t, r.n.Replica(2).Raft().Term())
		next := table
		next.Nodes = append(slices.Clone(table.Nodes), placement.Node{ID: 3, Store: 55, State: state, Weight: 100, Version: table.Version + 1})
		next.Nodes[0].Store = 54 // all rigs have the same one
		if state != placement.Removed {
			next.Nodes[1].Address = "there"
		}
		next.Version++
		encoded := placement.AppendTable(nil, &next)
		_, err := placement.DecodeTable(encoded)
		require.NoError(t, err)
		r.n.Receive(1, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: 1, Address: "here", Table: encoded}))
		r.pass(5 * time.Second)
		require.Equal(t, next.Version, r.n.Table().Version)
		require.Equal(t, state == placement.Removed, r.n.Replica(1) == nil, "%v", state)
		require.NotNil(t, r.n.Replica(2))
	}
}

// Goal: a restarted node has the table, and a restarted driver sends it.
func TestTheTableSurvivesARestart(t *testing.T) {
	r := formed(t, 2)
	r.disk.PowerLoss()
	require.NoError(t, r.start())
	require.NotNil(t, r.n.Table(), "the stored table is at least as new as the last change of nodes")
	r.pass(3 * time.Second)
	r.sent = nil
	r.n.Receive(7, envelope.AppendReport(nil, &envelope.Report{Body: placement.Report{Node: 7, Store: 70, Address: "there"}}))
	r.settle()
	require.NotEmpty(t, r.sent)
	d, err := envelope.Decode(r.sent[0].payload)
	require.NoError(t, err)
	require.Equal(t, env.NodeID(1), d.Response.Leader)
	require.NotEmpty(t, d.Response.Rejection, "it did not ask to join")
	got, err := placement.DecodeTable(d.Response.Table)
	require.NoError(t, err)
	require.Equal(t, r.n.Table().Version, got.Version)
}

// Goal: a node does not rely on its own replica of the metadata group, which may be outdated.
// Method: the leader that the replica knows responds to no report.
func TestReportsGoToOthersIfTheKnownLeaderIsSilent(t *testing.T) {
	r := &rig{t: t, cfg: shard(t, 2).cfg, disk: netsim.NewDisk(1, netsim.DiskConfig{}), wall: 1000}
	r.cfg.Members = append(r.cfg.Members, Member{ID: 2, ClientAddress: "two"}, Member{ID: 3, ClientAddress: "three"})
	require.NoError(t, r.start())
	asked := map[env.NodeID]bool{}
	for range 20 {
		r.hear(2, raft.Message{Type: raft.MsgHeartbeat, Group: placement.MetaGroup, From: 2, To: 1, Term: 5})
		require.Equal(t, raft.ReplicaID(2), r.n.Replica(placement.MetaGroup).Raft().Leader())
		r.sent, r.now = nil, r.now.Add(r.cfg.Sharding.ReportEvery)
		r.n.control.Agent.Turn(r.now)
		for _, s := range r.sent {
			asked[s.to] = true
		}
	}
	require.Equal(t, map[env.NodeID]bool{2: true, 3: true}, asked)
}

// Goal: the initial replicas are created after a crash between the storing of the table and the log
// write.
func TestReplicasThatTheTableNamesBeginAfterARestart(t *testing.T) {
	r := shard(t, 3)
	for range 400 {
		if t := r.n.Table(); t != nil && len(t.Partitions) == 4 {
			break
		}
		r.now = max(r.armed, r.now.Add(time.Millisecond))
		r.n.Tick()
		for again := true; again; { // Run everything except the last log write.
			r.turn()
			again = r.run(env.LaneSnapshot) || r.run(env.LaneFlush) || r.run(env.LaneApply)
			if n := len(tablePartitions(r.n.Table())); n < 4 {
				again = r.run(env.LaneWAL) || again
			}
		}
	}
	require.Nil(t, r.n.Replica(1))
	require.NoError(t, r.engine.Flush())
	r.disk.PowerLoss()
	require.NoError(t, r.start())
	require.Len(t, r.n.Table().Partitions, 4)
	r.pass(3 * time.Second)
	for p := raft.GroupID(1); p <= 3; p++ {
		require.NotNil(t, r.n.Replica(p))
	}
}

// Goal: NODE-10, idle groups cost a turn nothing. Method: count the groups that take part when one
// is used.
func TestIdleGroupsTakeNoPartInATurn(t *testing.T) {
	r := formed(t, 32)
	r.turn()
	r.n.Request(&kvpb.Request{
		Kind: kvpb.RequestKind_WRITE, Partition: 7, Ops: []*kvpb.Op{op(kvpb.OpKind_PUT, r.keyOf(7), "v")},
	}, func(*kvpb.Response) {})
	r.turn()
	require.Len(t, r.n.groups.turning, 1)
	require.Equal(t, raft.GroupID(7), r.n.groups.turning[0].id)
	deadlines := make([]env.Instant, 0, 33)
	for _, g := range r.n.groups.all {
		require.Equal(t, g, r.n.groups.due[g.heapIndex])
		deadlines = append(deadlines, g.deadline)
	}
	require.Equal(t, slices.Min(deadlines), r.n.groups.deadline())
}

// Goal: NODE-13, an older or invalid table is ignored.
func TestAnOlderTableIsIgnored(t *testing.T) {
	r := formed(t, 2)
	is := r.n.Table()
	old := *is
	old.Version--
	old.Cluster.Version--
	for _, table := range [][]byte{placement.AppendTable(nil, &old), []byte("noise")} {
		r.n.Receive(2, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: 2, Table: table}))
		r.settle()
		require.Same(t, is, r.n.Table())
	}
}

func tablePartitions(t *placement.State) []placement.Partition {
	if t == nil {
		return nil
	}
	return t.Partitions
}

// Goal: the members of a partition cannot be changed manually.
func TestMembersOfAPartitionAreNotChangedByHand(t *testing.T) {
	r := formed(t, 1)
	var resp *kvpb.ChangeMembersResponse
	r.n.ChangeMembers(&kvpb.ChangeMembersRequest{
		Partition: 1, Change: &kvpb.ChangeMembersRequest_Remove{Remove: &kvpb.RemoveMember{Node: 1}},
	}, func(got *kvpb.ChangeMembersResponse) { resp = got })
	require.Equal(t, kvpb.Code_INVALID, resp.GetCode())
	require.Contains(t, resp.Message, "cluster drain")
}

// Goal: idle groups do not keep log segments, whether or not their entries are few enough for the
// log to rewrite them. Method: write much more than CompactBytes to one of many partitions.
func TestIdleGroupsPinNoLogSegments(t *testing.T) {
	for _, idleBytes := range []int{8, 200 << 10} {
		r := shard(t, 8)
		r.cfg.CompactBytes = 32 << 10
		require.NoError(t, r.start())
		r.pass(5 * time.Second)
		for p := uint64(1); p <= 8; p++ {
			require.Equal(t, kvpb.Code_OK, r.in(p, putting(r.keyOf(p), string(make([]byte, idleBytes)))).Code)
		}
		key := r.keyOf(3)
		for range 600 {
			require.Equal(t, kvpb.Code_OK, r.in(3, putting(key, string(make([]byte, 1000)))).Code)
		}
		oldest, newest := r.log.Segments()
		require.Greater(t, newest, uint64(6), "many segments were filled")
		require.LessOrEqual(t, newest-oldest, uint64(4), "and most are deleted")
	}
}

// Goal: VerifyTable finds a damaged table and unknown records, and a node starts nevertheless.
func TestADamagedTableIsDetectedAndIgnored(t *testing.T) {
	tableKey := func() []byte { return []byte{0, 0, 0, 0, 0, 0, 0, 0, 1} }
	r := formed(t, 2)
	version, err := control.VerifyTable(r.engine)
	require.NoError(t, err)
	require.Equal(t, r.n.Table().Version, version)
	b := r.engine.NewBatch()
	b.Set(tableKey(), []byte("noise"))
	require.NoError(t, r.engine.Apply(b))
	require.NoError(t, r.engine.Flush())
	_, err = control.VerifyTable(r.engine)
	require.Error(t, err)
	r.disk.PowerLoss()
	require.NoError(t, r.start())
	require.Nil(t, r.n.Table())
	r.pass(3 * time.Second)
	require.NotNil(t, r.n.Table())

	b = r.engine.NewBatch()
	b.Set(append(tableKey(), 1), nil)
	require.NoError(t, r.engine.Apply(b))
	_, err = control.VerifyTable(r.engine)
	require.ErrorContains(t, err, "unknown record")
}

// Goal: writes that wait for the log continue after a batch and after a deletion of segments.
func TestWaitingWritesResumeWhenTheLogIsIdle(t *testing.T) {
	r := formed(t, 1)
	for _, work := range []env.Job{&r.n.commit, (*prune)(&r.n.commit)} {
		r.n.commit.writing = true
		req := putting("k", "v")
		req.Partition = 1
		c := r.call(req)
		r.settle()
		require.NotEmpty(t, r.n.commit.gathering.waiters)
		work.Done()
		r.settle()
		require.Equal(t, kvpb.Code_OK, c.code())
	}
}
