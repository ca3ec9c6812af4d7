package front

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

func put() []*kvpb.Op {
	return []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("k"), Value: []byte("v")}}
}

// Goal: the table has a row for every request kind of the wire interface, and for no other number.
func TestEveryRequestKindHasARow(t *testing.T) {
	for number := int32(-1); number <= 100; number++ {
		_, defined := kvpb.RequestKind_name[number]
		kind := kvpb.RequestKind(number)
		require.Equal(t, defined && kind != kvpb.RequestKind_REQUEST_UNSPECIFIED, kindOf(kind) != &unknownKind, "%v", kind)
	}
}

// Goal: a log entry carries the leader's wall clock, on which the expiry of sessions depends.
// Requests about sessions do not log operations that the client has attached.
func TestWritesCarryTheWallClock(t *testing.T) {
	encode := func(req *kvpb.Request) []byte { return (&request{kind: kindOf(req.Kind), req: req}).encode(4711) }
	write := machine.Command{Kind: machine.CmdApply, Time: 4711, Ops: []kvop.Op{{Kind: kvop.Put, Key: []byte("k"), Value: []byte("v")}}}
	require.Equal(t, machine.AppendCommand(nil, &write), encode(&kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: put()}))
	require.Equal(t, write.Ops, opsOf(&kvpb.Request{Ops: put()}))
	keepAlive := &kvpb.Request{Kind: kvpb.RequestKind_KEEP_ALIVE, Session: 3, Ops: put()}
	require.Nil(t, kindOf(keepAlive.Kind).command(keepAlive).Ops)
}

// Goal: outcomes that a valid request cannot provoke are handled too.
func TestUnexpectedOutcomes(t *testing.T) {
	var resp *kvpb.Response
	q := &request{backend: &New(Config{}, Deps{}).backend, kind: &unknownKind, req: &kvpb.Request{Ops: put()}, reply: func(r *kvpb.Response) { resp = r }}
	q.Written(&machine.Result{Status: machine.StatusInvalid})
	require.Equal(t, kvpb.Code_INVALID, resp.Code)
	require.Panics(t, func() { q.WriteDropped(0) })
}

// Goal: a write requires the highest level among its operations, in whichever order they come.
func TestAWriteRequiresTheHighestLevelOfItsOperations(t *testing.T) {
	level := func(kinds ...kvpb.OpKind) uint64 {
		req := &kvpb.Request{}
		for _, kind := range kinds {
			req.Ops = append(req.Ops, &kvpb.Op{Kind: kind})
		}
		return opsRequire(req).level
	}
	require.Zero(t, level(kvpb.OpKind_PUT, kvpb.OpKind_ERASE, kvpb.OpKind_GET))
	require.EqualValues(t, feature.LevelLeases, level(kvpb.OpKind_INCREMENT, kvpb.OpKind_PUT))
	require.EqualValues(t, feature.LevelExpiry, level(kvpb.OpKind_EXPIRE, kvpb.OpKind_LEASE))
	require.EqualValues(t, feature.LevelExpiry, level(kvpb.OpKind_LEASE, kvpb.OpKind_PUT_KEEP_TTL))
}
