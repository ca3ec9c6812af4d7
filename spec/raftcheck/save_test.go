package raftcheck

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/spec/lang"
)

var program = Compile()

// Goal: whoever adds state to a group is reminded of Save and Load.
func TestSaveKnowsEveryField(t *testing.T) {
	for typ, known := range map[reflect.Type][]string{
		reflect.TypeFor[Group](): {
			"machine", "logs", "replicas", "ids",
			// These do not decide what is accepted.
			"OnRejection", "Extension", "program", "sets", "taken", "rejection", "scratch", "values",
		},
		reflect.TypeFor[Replica]():      {"group", "id", "value", "started", "wasVoter", "disk", "reads"},
		reflect.TypeFor[disk]():         {"log", "pending"},
		reflect.TypeFor[pendingWrite](): {"seq", "stays"},
		reflect.TypeFor[reads]():        {"core", "clients", "granted", "cuts", "lists"},
		reflect.TypeFor[coreRead]():     {"id", "number", "nonce"},
		reflect.TypeFor[entry]():        {"term", "hash"},
		reflect.TypeFor[config]():       {"newVoters", "oldVoters"},
	} {
		var fields []string
		for i := range typ.NumField() {
			fields = append(fields, typ.Field(i).Name)
		}
		require.ElementsMatch(t, known, fields, "teach Save and Load the fields of %v", typ)
	}
	for _, f := range program.source.Functions {
		if f.Kind == lang.Var {
			require.NotEqual(t, lang.Sort("Set"), f.Sort, "Save does not keep the numbers of sets, but %s holds one", f.Name)
			for _, p := range f.Params {
				require.NotEqual(t, lang.Sort("Set"), p.Sort, "Save does not keep the numbers of sets, but %s takes one", f.Name)
			}
		}
	}
}

// busyGroup returns a group whose only voter has committed an entry and begun a membership change.
// It has a pending write, and reads of the core and of clients.
func busyGroup(t *testing.T) *Group {
	g := NewGroup(program)
	r, self := g.Replica(1), []raft.ReplicaID{1}
	leading := raft.ObservedState{Role: raft.Leader, Vote: 1, LastIndex: 1, LastTerm: 1}
	first := []raft.Entry{{Index: 1, Term: 1}}
	joint := confchange.Config{Members: []confchange.Member{{ID: 1, Voter: true, Outgoing: true}, {ID: 2, Voter: true}}}
	tell := func(events ...raft.Event) {
		for _, e := range events {
			e.Term = 1
			r.Observe(e)
		}
	}
	tell(raft.Event{Kind: raft.EventStart, Config: &raft.Config{Voters: self}, Restored: &raft.Restored{}},
		raft.Event{Kind: raft.EventFollow}, raft.Event{Kind: raft.EventCampaign},
		raft.Event{Kind: raft.EventOutput, Seq: 1, State: raft.ObservedState{Role: raft.Candidate, Vote: 1}})
	r.Written(&raft.Persist{Seq: 1, State: raft.HardState{Term: 1, Vote: 1}})
	tell(raft.Event{Kind: raft.EventLead, Quorum: self}, raft.Event{Kind: raft.EventPropose, Entries: first},
		raft.Event{Kind: raft.EventOutput, Seq: 2, State: leading})
	r.Written(&raft.Persist{Seq: 2, State: raft.HardState{Term: 1, Vote: 1}, Entries: first})
	r.BeginRead()
	leading.LastIndex, leading.Commit = 2, 1
	tell(raft.Event{Kind: raft.EventCommit, Index: 1, Quorum: self}, raft.Event{Kind: raft.EventRead, ReadID: 5},
		raft.Event{Kind: raft.EventGrant, ReadIDs: []uint64{5}, Index: 1, Quorum: self}, raft.Event{Kind: raft.EventRead, ReadID: 6},
		raft.Event{Kind: raft.EventSend, Message: &raft.Message{Type: raft.MsgReadIndex, Term: 1, Round: 1 << 63}},
		raft.Event{Kind: raft.EventPropose, Entries: []raft.Entry{{Index: 2, Term: 1, Kind: raft.EntryConfig, Data: joint.Append(nil)}}},
		raft.Event{Kind: raft.EventOutput, Seq: 3, State: leading, Grants: []raft.ReadGrant{{ID: 5, Index: 1}}})
	require.Nil(t, g.Rejection())
	return g
}

// Goal: a loaded group is in the saved state, whatever it was used for before.
func TestLoadRestoresWhatWasSaved(t *testing.T) {
	used := NewGroup(program)
	for _, id := range []raft.ReplicaID{7, 1} {
		used.Replica(id).Observe(raft.Event{
			Kind: raft.EventStart, Config: &raft.Config{Voters: []raft.ReplicaID{7, 8, 1}}, Restored: &raft.Restored{},
		})
	}
	used.Replica(7).Observe(raft.Event{Kind: raft.EventLead})
	require.NotNil(t, used.Rejection())

	for _, g := range []*Group{NewGroup(program), used} {
		original := busyGroup(t)
		g.Load(original.Save())
		require.Nil(t, g.Rejection())
		require.Equal(t, original.Save(), g.Save())
		require.Len(t, g.replicas, len(original.replicas))
		want, got := *original.Replica(1), *g.Replica(1)
		want.group, got.group = nil, nil
		require.Equal(t, want, got)

		// The rejection describes the logs, the voters and the disk.
		for _, each := range []*Group{original, g} {
			each.Replica(1).Observe(raft.Event{Kind: raft.EventCommit, Index: 2, Quorum: []raft.ReplicaID{2}})
		}
		require.NotNil(t, g.Rejection())
		require.Equal(t, original.Rejection(), g.Rejection())
	}
}
