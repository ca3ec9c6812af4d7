package keyspace

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

var errDisk = errors.New("input/output error")

// failingRecords fails one read, after so many have succeeded.
type failingRecords struct {
	records
	readsLeft int
}

func (f *failingRecords) fails() bool {
	f.readsLeft--
	return f.readsLeft == -1
}

func (f *failingRecords) Get(key []byte) ([]byte, bool, error) {
	if f.fails() {
		return nil, false, errDisk
	}
	return f.records.Get(key)
}

func (f *failingRecords) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	if f.fails() {
		return errDisk
	}
	return f.records.Scan(lo, hi, fn)
}

// Goal: a read of the engine that fails is reported, and neither ignored nor a cause of a panic.
// Method: fail each read of each kind of request in turn.
func TestFailedReadsAreReported(t *testing.T) {
	from, to := []byte("a"), []byte("z")
	old := &etcdpb.RangeRequest{Key: from, RangeEnd: to, Revision: 3}
	read := &etcdpb.TxnRequest{
		Compare: []*etcdpb.Compare{{Key: from, RangeEnd: to, Target: etcdpb.Compare_VALUE, Value: []byte("v")}},
		Success: []*etcdpb.RequestOp{{RequestRange: old}},
	}
	for _, request := range []proto.Message{
		&etcdpb.Query{Page: old},
		&etcdpb.Query{Txn: read},
		&etcdpb.Query{Changes: &etcdpb.ChangesRequest{Key: from, RangeEnd: to, From: &etcdpb.Position{Revision: 3}, PrevKv: true}},
		&etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: 1, Keys: true}},
		&etcdpb.Query{Leases: true},
		&etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: read}},
		&etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: from, Lease: 2, PrevKv: true}}},
		&etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: from, RangeEnd: to, PrevKv: true}}},
		&etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: 1}},
		grantOf(3, 10),
	} {
		for reads := 0; ; reads++ {
			failed, err := executeWithFailure(t, request, reads)
			if !failed {
				require.NoError(t, err)
				require.Positive(t, reads, "%v", request)
				break
			}
			require.ErrorIs(t, err, errDisk, "read %d of %v", reads, request)
		}
	}
}

// executeWithFailure executes a query or a command, and reports whether it has reached the read
// that fails.
func executeWithFailure(t *testing.T, request proto.Message, reads int) (failed bool, err error) {
	b := newBench(t)
	b.apply(grantOf(1, 10))
	b.apply(grantOf(2, 10))
	for _, key := range []string{"a", "b", "a"} {
		b.put(key, "v", 1)
	}
	engine := &failingRecords{records: b.records, readsLeft: -1}
	set, err := Open(engine, []byte{0x20})
	require.NoError(t, err)
	encoded, err := proto.Marshal(request)
	require.NoError(t, err)

	engine.readsLeft = reads
	if _, isQuery := request.(*etcdpb.Query); isQuery {
		_, _, err = set.Query([]byte("k"), encoded, b.now)
	} else {
		_, err = set.Apply([]byte("k"), encoded, b.now, b.records)
	}
	return engine.readsLeft < 0, err
}
