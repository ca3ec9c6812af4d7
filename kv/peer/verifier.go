package peer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// movedPause is how long a peer must have been disconnected before a process at another address
	// is accepted as that peer.
	movedPause = 15 * time.Second
	// maxPeerRuns is the number of remembered runs beyond which runs of unknown nodes are ignored.
	maxPeerRuns = 4096
)

// verifier decides whether a process is the peer that it claims to be (PEER-11).
//
// A node must never accept messages from two processes as coming from one peer, which would happen
// if a copy of a cluster's data directories were started. Nor is a process the same peer after its
// disk was replaced by an old copy, because it has forgotten what it acknowledged. Each start of a
// node is therefore a run with an ID (datadir.Runs), and every node remembers the newest run of
// each peer. A process is that peer if its history contains that run, and if its log still has
// everything that was durable then. The process makes the same check on itself with Hello.PeerRun,
// so that either both sides reject the stream or neither does.
//
// That leaves the case in which neither side knows a newer run, for example when the original and
// the copy start together. The process at the peer's previous address is then accepted. A process
// at a new address is accepted once the peer has been silent for movedPause. If all nodes have
// moved, none of them waits. A node that has moved tries the addresses given by the operator before
// those in its data, which in a copy are the addresses of the original.
//
// A process is accepted if there is no evidence against it, for example if its RUNS file was
// damaged or if it runs an old version.
type verifier struct {
	cfg   *Config
	local *localNode
	peers *directory

	// mu guards the following fields. It may be held while peers is called.
	mu sync.Mutex
	// processes are the processes that have open streams to or from this node.
	processes map[processID]*connectedProcess
	// runs are the newest known runs of other nodes.
	runs map[env.NodeID]datadir.PeerRun
	// lastSeen is when a stream of each peer last ended.
	lastSeen map[env.NodeID]time.Time
	// warnedBootstrap are the nodes whose different bootstrap settings have been logged.
	warnedBootstrap map[uint64]bool
}

// processID identifies a process by what it says in its Hello: its node, its log, and its run. The
// run is 0 if the Hello has none.
type processID struct {
	node  env.NodeID
	store uint64
	run   uint64
}

type connectedProcess struct {
	streams int
	address string
	// current ends when a later run of the same node has taken over the address.
	current   context.Context
	supersede context.CancelFunc
}

// notYetError is a reason for not accepting a process that may soon go away.
type notYetError string

func (e notYetError) Error() string { return string(e) }

func notYet(format string, args ...any) error { return notYetError(fmt.Sprintf(format, args...)) }

func newVerifier(cfg *Config, local *localNode, peers *directory) *verifier {
	return &verifier{
		cfg: cfg, local: local, peers: peers,
		processes: map[processID]*connectedProcess{}, runs: map[env.NodeID]datadir.PeerRun{},
		lastSeen: map[env.NodeID]time.Time{}, warnedBootstrap: map[uint64]bool{},
	}
}

func (v *verifier) setRuns(runs []datadir.PeerRun) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, run := range runs {
		v.runs[run.Node] = run
	}
}

func (v *verifier) memberRuns() (runs []datadir.PeerRun) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, run := range v.runs {
		if v.peers.member(id) != nil {
			runs = append(runs, run)
		}
	}
	return runs
}

// hello returns this node's Hello for a stream, including the newest known run of the recipient.
func (v *verifier) hello(to env.NodeID, channel env.Channel) *kvpb.Hello {
	v.mu.Lock()
	defer v.mu.Unlock()
	h := v.local.hello(to, channel)
	if known, ok := v.runs[to]; ok && h.Run != nil {
		h.PeerRun = &kvpb.Run{History: known.History, Number: known.Number, Id: known.ID, Durable: known.Durable, Store: known.Store}
		h.PeerConnected = v.processes[processID{to, known.Store, known.ID}] != nil
	}
	return h
}

// accept accepts the sender of a Hello as the peer that it claims to be, or returns the reason why
// it cannot. A notYetError is worth retrying. dialed is the address at which this node reached the
// process, or "" for an incoming stream. The caller must end the stream when interrupt is called,
// and calls release when it has ended.
func (v *verifier) accept(h *kvpb.Hello, dialed string, interrupt func()) (release func(), err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.checkCopies(h); err != nil {
		return nil, err
	}
	v.supersedeEarlierRuns(h, dialed)
	if err := cmp.Or(v.checkDuplicates(h), v.checkMoved(h, dialed)); err != nil {
		return nil, err
	}
	v.recordRun(h)
	v.warnOfBootstrapSettings(h)
	if r := v.peers.lookup(env.NodeID(h.From)); r != nil && checkAddress(h.Address) == nil {
		r.advertised.set(h.Address)
	}
	return v.addStream(h, interrupt), nil
}

// checkCopies returns an error if the sender of a Hello, or this node, provably runs on an old copy
// of its node's data. The caller holds mu.
func (v *verifier) checkCopies(h *kvpb.Hello) error {
	own := v.local.run
	if h.Run == nil || own == nil {
		return nil
	}
	id := env.NodeID(h.From)
	if known, ok := v.runs[id]; ok && known.Store == h.Store && compareRuns(&known, h.Run, h.PastRuns).IsCopy() {
		return copyError(id, h.Address, known.Address, v.processes[processID{id, known.Store, known.ID}] != nil)
	}
	k := h.PeerRun
	if k == nil || k.Store != v.local.store.Load() {
		return nil
	}
	known := datadir.PeerRun{History: k.History, Number: k.Number, ID: k.Id, Durable: k.Durable}
	if compareRuns(&known, own.current(), own.runs.Past).IsCopy() {
		return copyError(v.cfg.Self, v.cfg.Address, "", h.PeerConnected)
	}
	return nil
}

func compareRuns(known *datadir.PeerRun, r *kvpb.Run, past []uint64) datadir.Relation {
	return datadir.CompareRuns(known, datadir.Run{History: r.History, Number: r.Number, ID: r.Id, Durable: r.Durable}, past)
}

// copyError explains what to do about the process at address, which does not have the newest data
// of its node. newest is the address of the process that has, or "" if that is unknown. inUse is
// set if that process is still running.
func copyError(id env.NodeID, address, newest string, inUse bool) error {
	if inUse {
		return fmt.Errorf("the process at %s has a copy of the data of node %d, which runs at %s: stop one of them, "+
			"and isolate copied clusters from the original", address, id, cmp.Or(newest, "another address"))
	}
	where := ""
	if newest != "" && newest != address {
		where = " (at " + newest + ")"
	}
	return fmt.Errorf("node %d at %s has an old copy of its data, which lacks acknowledged writes: restore its newest data%s. "+
		"If that is lost, keep the copy and follow docs/runbooks/old-copies.md, since other nodes may have old copies too", id, address, where)
}

// supersedeEarlierRuns interrupts the streams of a process if this node has dialed its address, and
// has reached a later run of the same node there. After a power loss, nothing else would end those
// streams for seconds. The caller holds mu.
func (v *verifier) supersedeEarlierRuns(h *kvpb.Hello, dialed string) {
	for earlier, p := range v.processes {
		isPredecessor := earlier.node == env.NodeID(h.From) && earlier.store == h.Store && slices.Contains(h.PastRuns, earlier.run)
		if isPredecessor && dialed != "" && dialed == p.address {
			p.supersede()
		}
	}
}

// checkDuplicates returns a notYetError if either side is still connected to another run of the
// other side's node. The caller holds mu.
func (v *verifier) checkDuplicates(h *kvpb.Hello) error {
	id := env.NodeID(h.From)
	for other, p := range v.processes {
		if other.node == id && other.run != h.Run.GetId() && other.store == h.Store {
			return notYet("node %d is connected from %s, and the process at %s has the same id: stop one of them; "+
				"if the node has just lost power, its old connections end within seconds", id, p.address, h.Address)
		}
	}
	k, own := h.PeerRun, v.local.run
	if k != nil && own != nil && h.PeerConnected && k.Store == v.local.store.Load() && k.History != own.runs.Current.History {
		return notYet("node %d at %s is connected to another process with id %d: stop one of them", id, h.Address, v.cfg.Self)
	}
	return nil
}

// checkMoved returns a notYetError if a member appears at an unexpected address while it may still
// be running at its old one. The caller holds mu.
func (v *verifier) checkMoved(h *kvpb.Hello, dialed string) error {
	id, own := env.NodeID(h.From), v.local.run
	r := v.peers.member(id)
	if r == nil || h.Address == "" || own == nil || own.moved || v.isConnected(id) {
		return nil
	}
	if v.runs[id].Address == h.Address || r.isExpectedAt(h.Address) || r.isExpectedAt(dialed) {
		return nil
	}
	last := v.local.created
	if seen := v.lastSeen[id]; seen.After(last) {
		last = seen
	}
	if time.Since(last) >= v.cfg.movedPause {
		return nil
	}
	return notYet("node %d is expected at %s; it is accepted at %s if it does not return within %v", id, r.address, h.Address, v.cfg.movedPause)
}

// isConnected reports whether there is a stream to or from a node. The caller holds mu.
func (v *verifier) isConnected(id env.NodeID) bool {
	for p := range v.processes {
		if p.node == id {
			return true
		}
	}
	return false
}

// recordRun records the run of an accepted process as the newest run of its node. The caller holds
// mu.
func (v *verifier) recordRun(h *kvpb.Hello) {
	id := env.NodeID(h.From)
	if h.Run == nil || len(v.runs) >= maxPeerRuns && v.peers.lookup(id) == nil {
		return
	}
	run := datadir.PeerRun{
		Node: id, Store: h.Store, History: h.Run.History, Number: h.Run.Number, ID: h.Run.Id,
		Durable: max(h.Durable, h.Run.Durable), Address: h.Address,
	}
	previous, known := v.runs[id]
	if known && previous.Store == run.Store {
		if compareRuns(&previous, h.Run, h.PastRuns) == datadir.Unclear {
			v.cfg.Logger.Warn("cannot tell whether a peer still has all its data: make sure that its directory was not replaced by an old copy",
				"peer", h.From, "address", h.Address)
		}
		run.Durable = max(run.Durable, previous.Durable)
	}
	v.runs[id] = run
	previous.Durable = run.Durable // progress alone does not count as a change
	if previous != run && v.cfg.OnPeerRun != nil {
		v.cfg.OnPeerRun()
	}
}

// recordDurable records a peer's report of how far its log is durable.
func (v *verifier) recordDurable(from env.NodeID, h *kvpb.Hello) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if known, ok := v.runs[from]; ok && known.Store == h.Store && known.ID == h.Run.GetId() {
		known.Durable = max(known.Durable, h.Durable)
		v.runs[from] = known
	}
}

// warnOfBootstrapSettings logs one warning for each initial member that was started with other
// settings for the new cluster, since only one node's settings take effect. The caller holds mu.
func (v *verifier) warnOfBootstrapSettings(h *kvpb.Hello) {
	if v.warnedBootstrap[h.From] || !v.local.bootstrapDiffers(h) {
		return
	}
	v.warnedBootstrap[h.From] = true
	v.cfg.Logger.Warn("two initial members have different --partitions or --replicas: the settings of one of them were used to create the "+
		"cluster, and `holdfast cluster status` shows the current numbers. Start all nodes with those. `holdfast cluster replicas N` changes "+
		"the number of replicas. For another number of partitions, move the data to a new cluster "+
		"with `holdfast backup create` and `holdfast backup restore`",
		"peer", h.From, "partitions", v.cfg.Bootstrap.Partitions, "replicas", v.cfg.Bootstrap.Replicas,
		"peer_partitions", h.Founding.Partitions, "peer_replicas", h.Founding.Replicas)
}

// addStream counts an open stream of the sender of a Hello, until the returned function is called.
// Two processes with the same node ID and different logs break any consensus protocol, so they are
// logged as an error. The caller holds mu.
func (v *verifier) addStream(h *kvpb.Hello, interrupt func()) (release func()) {
	id := processID{env.NodeID(h.From), h.Store, h.Run.GetId()}
	p := v.processes[id]
	if p == nil {
		p = &connectedProcess{address: h.Address}
		p.current, p.supersede = context.WithCancel(context.Background())
		v.processes[id] = p
		for other := range v.processes {
			if other.node == id.node && other.store != id.store && other.store != 0 && id.store != 0 {
				v.cfg.Logger.Error("two processes say that they are the same node, with different logs: stop one of them, and give each node its own id; "+
					"if the node has just returned with a new log, its old connections end within seconds",
					"peer", h.From, "address", h.Address, "store", id.store, "other_store", other.store)
			}
		}
	}
	p.streams++
	forget := context.AfterFunc(p.current, interrupt)
	return func() {
		forget()
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.peers.lookup(id.node) != nil {
			v.lastSeen[id.node] = time.Now()
		}
		p.streams--
		if p.streams == 0 {
			delete(v.processes, id)
		}
	}
}
