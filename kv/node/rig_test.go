package node

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// rig is a node on a host that runs jobs only when the test says so.
type rig struct {
	t      require.TestingT
	n      *Node
	cfg    Config
	disk   *netsim.Disk
	log    *wal.Log
	engine env.Engine
	// number gives each rig of a cluster its own store and seed.
	number uint64

	now   env.Instant
	wall  int64
	armed env.Instant
	jobs  [env.NumLanes][]env.Job
	sent  []packet
}

type packet struct {
	to      env.NodeID
	payload []byte
}

func (r *rig) Now() env.Instant   { return r.now }
func (r *rig) WallNow() int64     { return r.wall }
func (r *rig) Arm(at env.Instant) { r.armed = at }
func (r *rig) Send(to env.NodeID, _ env.Channel, payload []byte) {
	r.sent = append(r.sent, packet{to, payload})
}
func (r *rig) Submit(lane env.Lane, job env.Job)   { r.jobs[lane] = append(r.jobs[lane], job) }
func (r *rig) turn()                               { r.n.Turn() }
func (r *rig) status() *kvpb.GroupStatus           { return r.n.Status().Groups[0] }
func (r *rig) inject(f netsim.Fault) *netsim.Fault { return r.disk.Inject(f) }
func (r *rig) message(m raft.Message) []byte       { return envelope.AppendRaft(nil, &m) }

func newRig(t require.TestingT, members int) *rig {
	r := &rig{t: t, cfg: DefaultConfig(), disk: netsim.NewDisk(1, netsim.DiskConfig{}), wall: 1000}
	r.cfg.ApplyDelay = 0 // the tests watch single entries
	r.cfg.Limits.MaxLevel = feature.LevelFirst
	r.cfg.ID, r.cfg.Cluster, r.cfg.ClusterName, r.cfg.Version = 1, 9, "test", "v0"
	r.cfg.Start = StartBootstrap
	for i := range members {
		id := env.NodeID(i + 1)
		r.cfg.Members = append(r.cfg.Members, Member{ID: id, PeerAddress: "peer" + string(rune('0'+id)), ClientAddress: "client" + string(rune('0'+id))})
	}
	require.NoError(t, r.start())
	return r
}

// leaderAt returns the leader of a cluster of one node, at a feature level.
func leaderAt(t require.TestingT, level uint64) *rig {
	r := newRig(t, 1)
	r.cfg.Limits.MaxLevel = level
	require.NoError(t, r.start())
	return r.lead()
}

// start opens log and engine, and starts a node.
func (r *rig) start() error {
	log, recovery, err := wal.Open(wal.Options{FS: r.disk, Dir: "log", Cluster: 9, Node: 1, SegmentBytes: 64 << 10, Store: 55 + r.number})
	require.NoError(r.t, err)
	r.engine, err = memory.Open(r.disk, "engine", memory.Options{})
	require.NoError(r.t, err)
	r.log, r.jobs = log, [env.NumLanes][]env.Job{}
	r.n, err = New(r.cfg, Deps{Host: r, Log: log, Recovery: recovery, Engine: r.engine, Seed: 1 + r.number})
	return err
}

// run runs the oldest job of the lane, and reports whether there was one.
func (r *rig) run(lane env.Lane) bool {
	if len(r.jobs[lane]) == 0 {
		return false
	}
	job := r.jobs[lane][0]
	r.jobs[lane] = r.jobs[lane][1:]
	job.Run()
	job.Done()
	r.turn()
	return true
}

func (r *rig) settle() {
	r.turn()
	for again := true; again; {
		again = false
		for lane := range env.NumLanes {
			again = r.run(lane) || again
		}
	}
}

// hear delivers a Raft message from a node, and settles.
func (r *rig) hear(from env.NodeID, m raft.Message) {
	r.n.Receive(from, r.message(m))
	r.settle()
}

// tickAfter advances the time in one step, ticks, and settles.
func (r *rig) tickAfter(d time.Duration) {
	r.now = r.now.Add(d)
	r.n.Tick()
	r.settle()
}

// lead makes the node the leader.
func (r *rig) lead() *rig {
	r.turn()
	for r.n.Replica(0).Raft().Role() != raft.Leader {
		require.Less(r.t, r.now, env.Instant(time.Minute))
		r.tickAfter(time.Second)
		r.acceptAll()
	}
	return r
}

// acceptAll has node 2 accept everything that it is sent.
func (r *rig) acceptAll() { r.acceptAllFrom(2) }

func (r *rig) acceptAllFrom(nodes ...env.NodeID) {
	for first := true; first || len(r.sent) > 0; first = false {
		mail := r.sent
		r.sent = nil
		for _, e := range mail {
			m, ok := envelope.PeekRaft(e.payload)
			if !ok || !slices.Contains(nodes, e.to) {
				continue
			}
			resp := raft.Message{Group: m.Group, From: m.To, To: m.From, Term: m.Term, Round: m.Round}
			switch m.Type {
			case raft.MsgPreVote:
				resp.Type = raft.MsgPreVoteResp
			case raft.MsgVote:
				resp.Type = raft.MsgVoteResp
			case raft.MsgAppend:
				resp.Type, resp.LogIndex = raft.MsgAppendResp, m.LogIndex+uint64(len(m.Entries))
			case raft.MsgHeartbeat:
				if r.quiescent() {
					continue
				}
				resp.Type, resp.LogIndex = raft.MsgHeartbeatResp, m.Commit
			default:
				continue
			}
			r.n.Receive(e.to, r.message(resp))
		}
		r.settle()
	}
}

func (r *rig) quiescent() bool { return r.n.Replica(0).Raft().Quiescent() }

// depose makes node 3 the leader of a later term.
func (r *rig) depose() {
	term := r.n.Replica(0).Raft().Term() + 1
	r.n.Receive(3, r.message(raft.Message{Type: raft.MsgHeartbeat, Group: TheGroup, From: 3, To: 1, Term: term}))
	r.turn()
}

// call is a request with its responses.
type call struct {
	req       *kvpb.Request
	responses []*kvpb.Response
}

func (r *rig) call(req *kvpb.Request) *call {
	c := &call{req: req}
	r.n.Request(req, func(resp *kvpb.Response) {
		c.responses = append(c.responses, resp)
		before := len(c.responses) - 1
		require.True(r.t, before == 0 || c.responses[before-1].Watching, "NODE-3: a response followed the final one")
	})
	return c
}

// do returns the only response to a request that needs neither time nor another node.
func (r *rig) do(req *kvpb.Request) *kvpb.Response {
	c := r.call(req)
	r.settle()
	require.Len(r.t, c.responses, 1)
	return c.responses[0]
}

// expect is like do, and requires the response to have the code.
func (r *rig) expect(code kvpb.Code, req *kvpb.Request) *kvpb.Response {
	resp := r.do(req)
	require.Equal(r.t, code, resp.Code, "%v: %v", req, resp)
	return resp
}

// code returns the code of the first response, or CODE_UNSPECIFIED if there is none.
func (c *call) code() kvpb.Code {
	if len(c.responses) == 0 {
		return kvpb.Code_CODE_UNSPECIFIED
	}
	return c.responses[0].Code
}

func op(kind kvpb.OpKind, key, value string) *kvpb.Op {
	return &kvpb.Op{Kind: kind, Key: []byte(key), Value: []byte(value)}
}

func writing(ops ...*kvpb.Op) *kvpb.Request {
	return &kvpb.Request{Id: 5, Kind: kvpb.RequestKind_WRITE, Ops: ops}
}

func reading(key string) *kvpb.Request {
	return &kvpb.Request{Id: 6, Kind: kvpb.RequestKind_READ, Ops: []*kvpb.Op{op(kvpb.OpKind_GET, key, "")}}
}

func putting(key, value string) *kvpb.Request { return writing(op(kvpb.OpKind_PUT, key, value)) }

// encodeWrite returns the log entry of a write without a session.
func encodeWrite(req *kvpb.Request, wall int64) []byte {
	cmd := machine.Command{Kind: machine.CmdApply, Time: wall}
	for _, op := range req.Ops {
		cmd.Ops = append(cmd.Ops, kvop.FromWire(op))
	}
	return machine.AppendCommand(nil, &cmd)
}

func (r *rig) encodedTable() []byte { return placement.AppendTable(nil, r.n.Table()) }
