package load

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const (
	// storedKeys is the number of keys that a list or a range examines.
	storedKeys = 400
	// keysPerGet is the number of keys in a call of the kind gets. They do not exist, so that no
	// cache has them.
	keysPerGet = 8
	// writtenKeys is the number of keys that puts use in turn.
	writtenKeys = 256
	// bulkyKeys is the number of keys that calls of the kind bulkyGets read in turn.
	bulkyKeys = 16

	// A value begins with a stamp, by which the oracle finds its call in the log: stampPrefix and
	// the number of the call.
	stampPrefix = "load-call:"
	stampBytes  = len(stampPrefix) + 4
)

// stampIn returns the number of the call whose value is in a log entry or a request.
func stampIn(entry []byte) (number int, found bool) {
	_, rest, found := bytes.Cut(entry, []byte(stampPrefix))
	if !found || len(rest) < 4 {
		return 0, false
	}
	return int(binary.BigEndian.Uint32(rest)), true
}

// op returns the operation of the call with a number.
func (t *Trial) op(number int) core.Op {
	key := fmt.Appendf(nil, "load/%d", number%writtenKeys)
	value := bytes.Repeat([]byte{'v'}, t.ValueBytes)
	copy(value, stampPrefix)
	binary.BigEndian.PutUint32(value[len(stampPrefix):], uint32(number))
	switch t.Calls {
	case putsAndGets:
		if number%5 == 0 {
			return core.Op{Kind: core.Get, Key: key}
		}
	case gets:
		op := core.Op{Kind: core.MultiGet}
		for i := range keysPerGet {
			op.Items = append(op.Items, core.Item{Kind: core.Get, Key: fmt.Appendf(nil, "%s/%d", key, i)})
		}
		return op
	case bulkyGets:
		return core.Op{Kind: core.Get, Key: bulkyKey(number)}
	case transactions:
		// Each transaction has keys of its own, because conflicts would waste capacity.
		return core.Op{Kind: core.Batch, Items: []core.Item{
			{Kind: core.Put, Key: fmt.Appendf(nil, "load/to/%d", number), Value: value},
			{Kind: core.Erase, Key: fmt.Appendf(nil, "load/from/%d", number)},
		}}
	case lists:
		return core.Op{Kind: core.List, List: &core.ListSpec{Prefix: []byte("stored/"), CountOnly: true}}
	case keyspacePuts:
		// Replacing a key takes more work than creating it, so the measured calls must do that too.
		key = fmt.Appendf(nil, "load/%d", number%saturatingCalls)
		return keyspaceOp(core.KeyspaceWrite, &etcdpb.Command{Op: keyspacePut(key, value)})
	case keyspaceRanges:
		// No key passes the filter, so the range has to examine all of them.
		page := &etcdpb.RangeRequest{Key: []byte("stored/"), RangeEnd: []byte("stored0"), MinModRevision: math.MaxInt64}
		return keyspaceOp(core.KeyspaceRead, &etcdpb.Query{Page: page})
	}
	return core.Op{Kind: core.Put, Key: key, Value: value}
}

func bulkyKey(number int) []byte { return fmt.Appendf(nil, "bulky/%d", number%bulkyKeys) }

// preparation returns the operations that store the keys which the calls read.
func (t *Trial) preparation() (ops []core.Op) {
	if t.Calls == bulkyGets {
		for i := range bulkyKeys {
			ops = append(ops, core.Op{Kind: core.Put, Key: bulkyKey(i), Value: make([]byte, t.ValueBytes)})
		}
		return ops
	}
	const perOp = 100
	for first := 0; first < storedKeys; first += perOp {
		native := core.Op{Kind: core.MultiPut}
		txn := &etcdpb.TxnRequest{}
		for i := range perOp {
			key := fmt.Appendf(nil, "stored/%d", first+i)
			native.Items = append(native.Items, core.Item{Kind: core.Put, Key: key})
			txn.Success = append(txn.Success, keyspacePut(key, nil))
		}
		switch t.Calls {
		case lists:
			ops = append(ops, native)
		case keyspaceRanges:
			ops = append(ops, keyspaceOp(core.KeyspaceWrite, &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: txn}}))
		}
	}
	return ops
}

func keyspacePut(key, value []byte) *etcdpb.RequestOp {
	return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key, Value: value}}
}

func keyspaceOp(kind core.Kind, request proto.Message) core.Op {
	encoded, err := proto.Marshal(request)
	if err != nil {
		panic("workload: encoding a request to a keyspace: " + err.Error())
	}
	return core.Op{Kind: kind, Key: []byte("load"), Value: encoded}
}

// succeeded reports whether an operation of a kind has done what it asked for.
func succeeded(kind core.Kind, done *core.Completion) bool {
	if done.Outcome != core.OK || done.Result.ConditionFailed {
		return false
	}
	if kind != core.KeyspaceRead && kind != core.KeyspaceWrite {
		return true
	}
	var reply etcdpb.Reply
	if proto.Unmarshal(done.Result.Value, &reply) != nil || reply.Failure != etcdpb.Failure_SUCCESS {
		return false
	}
	// The renewal of an expired lease is no failure, but has no TTL.
	return len(reply.Leases) == 0 || reply.Leases[0].TTL > 0
}
