package node

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// request is a client request. It waits for both writes and reads.
type request struct {
	node    *Node
	replica *replica.Replica
	// req is nil in a watcher; id is its Id.
	req   *kvpb.Request
	id    uint64
	reply func(*kvpb.Response)

	// These are the results of a read. They belong to the apply job until ReadDone.
	values []machine.OpResult
	pairs  []machine.Pair
	more   bool
	erased uint64
	err    error
	// lowLevel is the feature level of the state, if it is too low for the read.
	lowLevel uint64

	// size is that of a write's keys and values; passing is set while a large write is proposed.
	size    int
	passing bool
}

var (
	_ replica.Writer = (*request)(nil)
	_ replica.Reader = (*request)(nil)
)

// Request executes a client's request and calls reply, possibly before it returns: exactly once, or
// for a watch until a response does not have Watching.
func (n *Node) Request(req *kvpb.Request, reply func(*kvpb.Response)) {
	q := &request{node: n, req: req, id: req.Id, reply: reply}
	if n.stopped {
		q.refuse(kvpb.Code_UNAVAILABLE, n.stopMessage())
		return
	}
	if req.Kind == kvpb.RequestKind_TABLE {
		n.answerTable(q)
		return
	}
	if n.ofAnotherCluster(q) || n.snapshots.scans(q) || !n.route(q) {
		return
	}
	if message := checkRequest(req, &n.cfg.Limits); message != "" {
		q.refuse(kvpb.Code_INVALID, message)
		return
	}
	if n.snapshots.takes(q) {
		return
	}
	if req.Kind == kvpb.RequestKind_WATCH {
		n.watch(q)
		return
	}
	if req.Kind == kvpb.RequestKind_LIST_LEASES {
		n.use(q.replica).Read(&leaseList{request: q})
		return
	}
	q.dropUserBelowQuotas()
	if req.Kind == kvpb.RequestKind_TXN {
		n.beginTxn(q)
		return
	}
	reads := req.Kind == kvpb.RequestKind_READ || req.Kind == kvpb.RequestKind_SCAN
	switch {
	case reads && req.Stale:
		n.use(q.replica).ReadStale(q)
	case reads && req.Follower:
		n.use(q.replica).ReadHere(q)
	case reads:
		n.rounds.read(q)
	default:
		n.write(q)
	}
}

func (n *Node) write(q *request) {
	if n.levels.isFounding() {
		q.refuse(kvpb.Code_UNAVAILABLE, "the cluster is still bootstrapping: try again")
		return
	}
	if what, level := needs(q.req); level > 0 && !q.supports(what, level) {
		return
	}
	if !n.large.takes(q) {
		n.propose(q)
	}
}

// propose proposes a small write.
func (n *Node) propose(q *request) { n.proposeEncoded(q, q.encode(n.host.WallNow())) }

// encode returns the command of a write, in a slice that is large enough from the start.
func (q *request) encode(wall int64) []byte {
	cmd := command(q.req, wall)
	return machine.AppendCommand(make([]byte, 0, 64+q.size+48*len(q.req.Ops)), &cmd)
}

func (n *Node) proposeEncoded(q *request, encoded []byte) {
	if len(encoded) > raft.MaxEntryBytes {
		q.refuse(kvpb.Code_INVALID, fmt.Sprintf("the request takes %d bytes in the log, the limit is %d: split it into several requests",
			len(encoded), raft.MaxEntryBytes))
		return
	}
	n.use(q.replica).Write(encoded, q)
}

func (n *Node) stopMessage() string {
	if n.failure != nil {
		return fmt.Sprintf("node %d has stopped serving: %v", n.cfg.ID, n.failure)
	}
	return fmt.Sprintf("node %d is stopping", n.cfg.ID)
}

// checkRequest returns what is wrong with a request, or "".
func checkRequest(req *kvpb.Request, limits *machine.Limits) string {
	switch req.Kind {
	case kvpb.RequestKind_OPEN_SESSION, kvpb.RequestKind_LIST_LEASES:
		return ""
	case kvpb.RequestKind_SNAPSHOT_TAKE, kvpb.RequestKind_SNAPSHOT_CONFIRM:
		if req.Snapshot == 0 {
			return "the snapshot has no id"
		}
		return ""
	case kvpb.RequestKind_CLOSE_SESSION, kvpb.RequestKind_KEEP_ALIVE:
		if req.Session == 0 {
			return "the request has no session"
		}
		return ""
	case kvpb.RequestKind_SCAN, kvpb.RequestKind_SNAPSHOT_SCAN:
		if len(req.ScanPrefix) > limits.MaxKey || len(req.ScanAfter) > limits.MaxKey {
			return fmt.Sprintf("the prefix and the start of a scan have at most %d bytes, like keys", limits.MaxKey)
		}
		return ""
	case kvpb.RequestKind_RESTORE_BEGIN, kvpb.RequestKind_RESTORE_PUT, kvpb.RequestKind_RESTORE_END, kvpb.RequestKind_RAISE_VERSIONS:
		if message := checkRestore(req); message != "" || req.Kind != kvpb.RequestKind_RESTORE_PUT {
			return message
		}
	case kvpb.RequestKind_WATCH:
		return checkWatch(req, limits)
	case kvpb.RequestKind_TXN:
		if req.Session == 0 || req.Seq == 0 || req.Partition == 0 {
			return "a transaction needs a partition, a session there, and a sequence number, from 1 on"
		}
	case kvpb.RequestKind_READ, kvpb.RequestKind_WRITE:
	default:
		return fmt.Sprintf("request kind %d is not known", req.Kind) // clients look for this text
	}
	if len(req.Ops) == 0 || len(req.Ops) > limits.MaxOps {
		return fmt.Sprintf("a request has 1 to %d operations, this one has %d", limits.MaxOps, len(req.Ops))
	}
	if req.Kind == kvpb.RequestKind_WRITE && req.Session != 0 && req.Seq == 0 {
		return "a write in a session needs a sequence number, from 1 on"
	}
	if req.Kind == kvpb.RequestKind_WRITE && req.Session == 0 && req.Seq != 0 {
		return "a sequence number needs a session: open one, or omit the number"
	}
	if len(req.User) > kvop.MaxLeaseUser {
		return fmt.Sprintf("the name of the user has %d bytes, the limit is %d", len(req.User), kvop.MaxLeaseUser)
	}
	for _, op := range req.Ops {
		if message := checkOp(op, req.Kind, limits); message != "" {
			return message
		}
	}
	return ""
}

func checkOp(op *kvpb.Op, kind kvpb.RequestKind, limits *machine.Limits) string {
	switch {
	case op == nil:
		return "an operation is empty"
	case len(op.Key) == 0:
		return "the key is empty: keys have at least 1 byte"
	case len(op.Key) > limits.MaxKey:
		return fmt.Sprintf("the key has %d bytes, the limit is %d", len(op.Key), limits.MaxKey)
	case len(op.Value) > limits.MaxValue || len(op.CondValue) > limits.MaxValue:
		return fmt.Sprintf("a value has %d bytes, the limit is %d: split it over several keys",
			max(len(op.Value), len(op.CondValue)), limits.MaxValue)
	case kind == kvpb.RequestKind_READ && op.Kind != kvpb.OpKind_GET && op.Kind != kvpb.OpKind_GET_TTL:
		return "a read request only has GET operations"
	case kind == kvpb.RequestKind_READ && op.Cond != kvpb.Condition_NONE:
		return "a read request has no conditions: send the GET in a write request"
	case op.Kind < kvpb.OpKind_PUT || op.Kind > kvpb.OpKind_EXPIRE:
		return fmt.Sprintf("unknown operation kind %d", op.Kind)
	case op.Cond < kvpb.Condition_NONE || op.Cond > kvpb.Condition_VALUE_IS:
		return fmt.Sprintf("unknown condition %d", op.Cond)
	case op.Cond == kvpb.Condition_VERSION_IS && op.CondVersion == 0:
		return "version must be at least 1; to require a missing key, use the condition ABSENT"
	case kind == kvpb.RequestKind_RESTORE_PUT && !restorable(op):
		return "a restore only accepts PUT and LEASED_PUT operations with a version, and without a condition or a lease"
	}
	return checkLease(op)
}

var (
	opKinds = [...]kvop.Kind{
		kvpb.OpKind_PUT: kvop.Put, kvpb.OpKind_ERASE: kvop.Delete, kvpb.OpKind_GET: kvop.Get,
		kvpb.OpKind_INCREMENT: kvop.Increment, kvpb.OpKind_LEASED_PUT: kvop.LeasedPut,
		kvpb.OpKind_LEASE: kvop.GrantLease, kvpb.OpKind_KEEP_LEASE: kvop.RenewLease, kvpb.OpKind_END_LEASE: kvop.RevokeLease,
		kvpb.OpKind_PUT_KEEP_TTL: kvop.Put, kvpb.OpKind_INCREMENT_KEEP_TTL: kvop.Increment, kvpb.OpKind_GET_TTL: kvop.Get,
		kvpb.OpKind_EXPIRE: kvop.Expire,
	}
	conditions = [...]kvop.CondKind{
		kvpb.Condition_NONE: kvop.CondNone, kvpb.Condition_ABSENT: kvop.CondAbsent,
		kvpb.Condition_VERSION_IS: kvop.CondVersion, kvpb.Condition_VALUE_IS: kvop.CondValue,
	}
	commandKinds = [...]machine.CommandKind{
		kvpb.RequestKind_WRITE: machine.CmdApply, kvpb.RequestKind_TXN: machine.CmdApply,
		kvpb.RequestKind_OPEN_SESSION: machine.CmdOpenSession, kvpb.RequestKind_CLOSE_SESSION: machine.CmdCloseSession,
		kvpb.RequestKind_KEEP_ALIVE: machine.CmdKeepAlive,
	}
)

// command converts a valid request. The leader's wall clock is only a proposal for the log time;
// applying an entry reads no clock (COMM-16).
func command(req *kvpb.Request, wall int64) machine.Command {
	if restores(req) {
		return restoreCommand(req, wall)
	}
	cmd := machine.Command{
		Kind: commandKinds[req.Kind], Time: wall, Session: req.Session, Seq: req.Seq, Acked: req.Acked,
	}
	if cmd.Kind != machine.CmdApply {
		return cmd
	}
	cmd.Ops = machineOps(req)
	return cmd
}

func machineOps(req *kvpb.Request) []kvop.Op {
	out := make([]kvop.Op, len(req.Ops))
	for i, op := range req.Ops {
		out[i] = kvop.Op{
			Kind: opKinds[op.Kind], Key: op.Key, Value: op.Value, Delta: op.Delta,
			Lease: op.Lease, TTL: time.Duration(op.TtlMs) * time.Millisecond,
			Expiry: op.Kind >= kvpb.OpKind_PUT_KEEP_TTL && op.Kind <= kvpb.OpKind_GET_TTL, If: kvop.ExpireIf(op.ExpireIf),
			Cond: conditions[op.Cond], CondVersion: op.CondVersion, CondValue: op.CondValue,
		}
		if op.Kind == kvpb.OpKind_LEASE {
			out[i].User = []byte(req.User)
		}
	}
	return out
}
