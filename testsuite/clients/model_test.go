package clients

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: a run reports the responses that contradict its logs. Method: a state machine applies two
// puts that no client of the run has sent, so that the ledger knows nothing of them. A client then
// gets one response.
func TestTheModelChecksResponsesAgainstTheLogs(t *testing.T) {
	key := []byte("k")
	get, put := client.Op{Kind: client.KindGet, Key: key}, client.Op{Kind: client.KindPut, Key: key, Value: []byte("3")}
	state := func(value string, version uint64) client.ItemResult {
		return client.ItemResult{Found: true, Value: []byte(value), Version: version}
	}
	written := client.ItemResult{Applied: true, Version: 3}
	for _, c := range []struct {
		name  string
		front frontEnd
		op    client.Op
		got   client.Result
		want  string
	}{
		{"a correct get", storeFront{}, get, client.Result{ItemResult: state("2", 2)}, ""},
		{"a correct put", goFront{}, put, client.Result{ItemResult: written, Index: 3}, ""},
		{"a stale get", storeFront{}, get, client.Result{ItemResult: state("1", 1)}, "model/real-time/read"},
		{"a lost key", redisFront{}, get, client.Result{}, "model/real-time/read"},
		{"a get of another index", goFront{}, get, client.Result{ItemResult: state("2", 2), Index: 3}, "model/read"},
		{"a put with an earlier entry", goFront{}, put, client.Result{ItemResult: written, Index: 2}, "model/real-time/write"},
		{"a put without an entry", goFront{}, put, client.Result{ItemResult: written, Index: 4}, "model/not-committed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			logs := NewLogs(machine.DefaultLimits())
			r := &Run{cfg: Config{Logs: func() *Logs { return logs }}, plan: &plan.Plan{}, recorder: history.NewSyncRecorder()}
			r.responses.origin = time.Now()
			engine, err := memory.Open(netsim.NewDisk(0, netsim.DiskConfig{}), "engine", memory.Options{})
			require.NoError(t, err)
			m, err := machine.Open(1, 1, engine, machine.DefaultLimits())
			require.NoError(t, err)
			m.Observe(logs)
			apply := func(index uint64) {
				command := machine.Command{Kind: machine.CmdApply, Ops: []kvop.Op{{Kind: kvop.Put, Key: key, Value: []byte{byte('0' + index)}}}}
				_, err := m.Apply([]raft.Entry{{Index: index, Term: 1, Data: machine.AppendCommand(nil, &command)}}, nil)
				require.NoError(t, err)
				time.Sleep(time.Millisecond)
			}
			apply(1)
			apply(2)
			(&actor{run: r}).predicted(c.front, c.op, func() reply {
				apply(3)
				return reply{Result: c.got, outcome: history.OK}
			})()
			r.responses.finish()
			found := ""
			for _, v := range r.Check().Case.Violations {
				found += v.Fingerprint
			}
			require.Equal(t, c.want, found, c.name)
		})
	}
}
