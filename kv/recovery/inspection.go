package recovery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Version is the format version of Inspection and Plan in JSON.
const Version = 1

// Inspection describes what a stopped node holds.
type Inspection struct {
	Version int    `json:"version"`
	Node    uint64 `json:"node"`
	// Cluster is the name of its cluster.
	Cluster string `json:"cluster"`
	// Store is the store id of its log, and Address is where it last served.
	Store   uint64 `json:"store,string"`
	Address string `json:"address"`
	// Sharded is set if the cluster has partitions.
	Sharded bool `json:"sharded"`
	// Replicas are the replicas that have any data, sorted by group.
	Replicas []Replica `json:"replicas"`
	// Table is the node's copy of the partition table (placement.AppendTable), empty without one.
	Table []byte `json:"table,omitempty"`
	// NextRun and PastRuns are what the node would tell its peers if it were started, and PeerRuns is
	// what it knows of them. Together they show which nodes have old copies of their data.
	NextRun  datadir.Run       `json:"next_run,omitzero"`
	PastRuns []uint64          `json:"past_runs,omitempty"`
	PeerRuns []datadir.PeerRun `json:"peer_runs,omitempty"`
}

// isOldCopy reports whether one of the nodes has seen newer data of x than x has.
func (x *Inspection) isOldCopy(nodes []Inspection) bool {
	for i := range nodes {
		for _, known := range nodes[i].PeerRuns {
			if known.Store == x.Store && datadir.CompareRuns(&known, x.NextRun, x.PastRuns).IsCopy() {
				return true
			}
		}
	}
	return false
}

// Replica is one replica on a stopped node.
type Replica struct {
	Group uint64 `json:"group"`
	ID    uint64 `json:"replica,string"`
	// Index and Term identify the last entry in its log.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// Commit is the highest index that the replica knows to be committed. Applied is the highest
	// index that has been applied to the engine.
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
	// LastWrite is the time of its last write, by the leader's clock; zero if there is none.
	LastWrite time.Time `json:"last_write,omitzero"`
	// Voters are the nodes that vote in its newest configuration, which is Config in full.
	Voters []uint64 `json:"voters"`
	Config []byte   `json:"config"`
	// Keyspaces names the keyspaces in its state and its log, in order.
	Keyspaces []string `json:"keyspaces,omitempty"`
}

// Found is what was read in a stopped node's directory, all of it intact.
type Found struct {
	Owner  datadir.Owner
	Log    *wal.Recovery
	States []machine.GroupReport
	// Table is nil if the node has no table.
	Table    *placement.State
	Runs     datadir.Runs
	PeerRuns []datadir.PeerRun
}

// ReadRuns adds what the directory records about the runs of nodes. A damaged record only loses
// the protection against old copies, as it does for a node that starts.
func (f *Found) ReadRuns(files env.FS, dir string) (err error) {
	if f.Runs, _, err = datadir.ReadRuns(files, dir); err != nil && !errors.Is(err, datadir.ErrDamaged) {
		return err
	}
	if f.PeerRuns, err = datadir.ReadPeerRuns(files, dir); errors.Is(err, datadir.ErrDamaged) {
		return nil
	}
	return err
}

// Inspect describes a stopped node. The entries that its engine does not have yet are read from the
// log, to find the last write and new keyspaces.
func Inspect(f *Found, log *wal.Reader) (*Inspection, error) {
	last := f.Runs.Current
	x := &Inspection{
		Version: Version, Node: uint64(f.Owner.Node), Cluster: f.Owner.ClusterName, Store: f.Log.Store, Address: f.Runs.Address, Sharded: f.Owner.Sharded,
		NextRun:  datadir.Run{History: last.History, Number: last.Number + 1, Durable: log.Durable()},
		PastRuns: append([]uint64{last.ID}, f.Runs.Past...), PeerRuns: f.PeerRuns,
	}
	if f.Table != nil {
		x.Table = placement.AppendTable(nil, f.Table)
	}
	for i := range f.Log.Groups {
		g := &f.Log.Groups[i]
		var state machine.GroupReport
		for j := range f.States {
			if s := &f.States[j]; s.Group == g.Group && s.Owner == g.Replica {
				state = *s
			}
		}
		end := endOf(&g.Restored, state.Index, state.Term, state.Installed)
		if g.Destroyed() || end.Index == 0 {
			continue
		}
		r, err := describe(g, &state, &end)
		if err == nil {
			err = r.readUnapplied(log)
		}
		if err != nil {
			return nil, err
		}
		x.Replicas = append(x.Replicas, *r)
	}
	return x, nil
}

func describe(g *wal.GroupState, state *machine.GroupReport, end *raft.Mark) (*Replica, error) {
	config, err := confchange.Decode(end.Config)
	if err != nil {
		return nil, fmt.Errorf("partition %d: the configuration at entry %d: %w", g.Group, end.Index, err)
	}
	r := &Replica{
		Group: uint64(g.Group), ID: uint64(g.Replica), Index: end.Index, Term: end.Term,
		Commit: max(g.Restored.HardState.Commit, state.Index), Applied: state.Index, Config: end.Config,
	}
	if state.LogTime > 0 {
		r.LastWrite = time.Unix(0, state.LogTime).UTC()
	}
	for _, m := range config.Members {
		if m.Voter {
			r.Voters = append(r.Voters, m.Node())
		}
	}
	slices.Sort(r.Voters)
	for _, k := range state.Keyspaces {
		r.Keyspaces = append(r.Keyspaces, k.Name)
	}
	return r, nil
}

// endOf returns the last entry of a replica and the configuration there. applied and term are the
// position of its state machine. The log may lack a snapshot that was installed right before a
// crash.
func endOf(log *raft.Restored, applied, term uint64, installed raft.Mark) raft.Mark {
	if installed.Index > log.SnapIndex && log.TermAt(installed.Index) != installed.Term {
		return raft.Mark{Index: applied, Term: term, Config: installed.Config}
	}
	end := raft.Mark{Index: log.LastIndex, Term: log.TermAt(log.LastIndex), Config: log.SnapConfig}
	if n := len(log.Configs); n > 0 {
		end.Config = log.Configs[n-1].Data
	}
	return end
}

// readBytes is about how much of the log is in memory at a time.
const readBytes = 4 << 20

// readUnapplied looks at the commands that are newer than the state.
func (r *Replica) readUnapplied(log *wal.Reader) error {
	return eachEntry(log, raft.GroupID(r.Group), r.Applied, r.Index, func(entries []raft.Entry) error {
		for i := range entries {
			if entries[i].Kind != raft.EntryNormal {
				continue
			}
			// A command that cannot be decoded has no effect and no timestamp.
			c, err := machine.DecodeCommand(entries[i].Data)
			if err != nil {
				continue
			}
			if at := time.Unix(0, c.Time).UTC(); c.Time > 0 && at.After(r.LastWrite) {
				r.LastWrite = at
			}
			if c.Keyspace != nil {
				r.addKeyspace(string(c.Keyspace.Name))
			}
		}
		return nil
	})
}

func (r *Replica) addKeyspace(name string) {
	if at, found := slices.BinarySearch(r.Keyspaces, name); !found {
		r.Keyspaces = slices.Insert(r.Keyspaces, at, name)
	}
}

// eachEntry calls fn with the entries in (after, last], in batches.
func eachEntry(log *wal.Reader, g raft.GroupID, after, last uint64, fn func([]raft.Entry) error) error {
	for after < last {
		entries, err := log.ReadEntries(g, after+1, last, readBytes)
		if err == nil {
			err = fn(entries)
		}
		if err != nil {
			return fmt.Errorf("partition %d: entries from %d on: %w", g, after+1, err)
		}
		after = entries[len(entries)-1].Index
	}
	return nil
}
