package machine_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: the changes from the log and the results lead from each state to the next, and never delete
// a key that did not exist. Method: random commands, with retries, failed conditions and restores.
func TestChangesLeadFromStateToState(t *testing.T) {
	state := func(m *machine.Machine) map[string]string {
		all := map[string]string{}
		pairs, _, err := m.Scan(nil, nil, 100, 1<<20)
		if err == nil {
			for _, p := range pairs {
				all[string(p.Key)] = fmt.Sprintf("%s@%d", p.Value, p.Version)
			}
		}
		return all
	}
	property.Check(t, func(t *rapid.T) {
		d := drawLog(t)
		m := open(t, openEngine(t, vfs.NewMem(), 0), tinyLimits())
		before := state(m)
		for i := range d.entries {
			res := feed(t, m, d.entries[i:i+1])[0]
			after := state(m)
			reader := machine.ChangeReader{Base: m.VersionBase()}
			changes, known := reader.Append(nil, &raft.Entry{Index: res.Index, Kind: d.entries[i].Kind, Data: d.entries[i].Data})
			if res.Changes != nil {
				changes, known = *res.Changes, true
			}
			if known {
				now := maps.Clone(before)
				changed := map[string]bool{}
				for _, c := range changes {
					require.Equal(t, res.Index, c.Index)
					require.NotContains(t, changed, string(c.Key), "one entry changed the key twice")
					changed[string(c.Key)] = true
					if !c.Deleted {
						now[string(c.Key)] = fmt.Sprintf("%s@%d", c.Value, c.Version)
						continue
					}
					require.Contains(t, before, string(c.Key), "it was not there")
					delete(now, string(c.Key))
				}
				require.Equal(t, after, now)
			}
			before = after
		}
	})
}

// An entry reports only the net effect on a key that it writes several times, whether it is a plain
// batch or the prepared part of a transaction.
func TestChangesAreTheNetEffectOfAnEntry(t *testing.T) {
	del := kvop.Op{Kind: kvop.Delete, Key: []byte("k")}
	increment := kvop.Op{Kind: kvop.Increment, Key: []byte("k"), Delta: 12}
	expire := kvop.Op{Kind: kvop.Expire, Key: []byte("k"), TTL: time.Hour}
	for name, c := range map[string]struct {
		present bool
		ops     []kvop.Op
		want    []string
	}{
		"two puts":                      {ops: []kvop.Op{opPut("k", "1"), opPut("j", "2"), opPut("k", "3")}, want: []string{"j=2", "k=3"}},
		"put and increment":             {ops: []kvop.Op{opPut("k", "0"), increment}, want: []string{"k=12"}},
		"put and new TTL":               {ops: []kvop.Op{opPut("k", "1"), expire}, want: []string{"k=1"}},
		"delete and put":                {present: true, ops: []kvop.Op{del, opPut("k", "1")}, want: []string{"k=1"}},
		"put and delete":                {present: true, ops: []kvop.Op{opPut("k", "1"), del, del}, want: []string{"delete k"}},
		"put and delete of absent key":  {ops: []kvop.Op{opPut("k", "1"), del, opPut("j", "2")}, want: []string{"j=2"}},
		"increment and delete":          {ops: []kvop.Op{del, increment, del}},
		"put, delete and put once more": {ops: []kvop.Op{opPut("k", "1"), del, opPut("k", "2")}, want: []string{"k=2"}},
	} {
		for _, prepared := range []bool{false, true} {
			r := newTxnRig(t)
			if c.present {
				r.do(put(0, 0, "k", "7"))
			}
			command := apply(0, 0, c.ops...)
			if prepared {
				command = commitPrepared(r.do(prepare(1, 1, c.ops...)).Index)
			}
			res := r.do(command)
			require.Equal(t, machine.StatusOK, res.Status, name)
			changes, _ := new(machine.ChangeReader).Append(nil, &raft.Entry{Kind: raft.EntryNormal, Data: machine.AppendCommand(nil, &command)})
			if res.Changes != nil {
				changes = *res.Changes
			}
			var got []string
			for _, change := range changes {
				if change.Deleted {
					got = append(got, fmt.Sprintf("delete %s", change.Key))
				} else {
					got = append(got, fmt.Sprintf("%s=%s", change.Key, change.Value))
				}
			}
			require.Equal(t, c.want, got, "%s, prepared: %t", name, prepared)
		}
	}
}
