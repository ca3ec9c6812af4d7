package keyspace

import (
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// records is an engine without batches.
type records map[string][]byte

func (r records) Get(key []byte) ([]byte, bool, error) {
	value, found := r[string(key)]
	return value, found, nil
}

func (r records) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	for _, key := range slices.Sorted(maps.Keys(r)) {
		if string(lo) <= key && key < string(hi) && !fn([]byte(key), r[key]) {
			break
		}
	}
	return nil
}

func (r records) Set(key, value []byte) { r[string(key)] = append([]byte{}, value...) }
func (r records) Delete(key []byte)     { delete(r, string(key)) }
func (r records) DeleteRange(lo, hi []byte) {
	maps.DeleteFunc(r, func(key string, _ []byte) bool { return string(lo) <= key && key < string(hi) })
}

// bench applies commands to the keyspace "k".
type bench struct {
	testing.TB
	set     *Set
	records records
	now     Now
}

func newBench(t testing.TB) *bench {
	b := &bench{TB: t, records: records{}}
	var err error
	b.set, err = Open(b.records, []byte{0x20})
	require.NoError(t, err)
	b.set.CountBytes = 1 << 20
	return b
}

func (b *bench) apply(c *etcdpb.Command) *etcdpb.Reply {
	defer b.set.EndBatch()
	return b.applyTo("k", c, b.records)
}

// applyTo does not end the batch.
func (b *bench) applyTo(name string, c *etcdpb.Command, w Writer) *etcdpb.Reply {
	command, err := proto.Marshal(c)
	require.NoError(b, err)
	encoded, err := b.set.Apply([]byte(name), command, b.now, w)
	require.NoError(b, err)
	reply := &etcdpb.Reply{}
	require.NoError(b, proto.Unmarshal(encoded, reply))
	return reply
}

// query asks the bench's set, or a frozen copy of it.
func (b *bench) query(set *Set, q *etcdpb.Query) *etcdpb.Reply {
	query, err := proto.Marshal(q)
	require.NoError(b, err)
	encoded, _, err := set.QueryFrom(b.records, []byte("k"), query, b.now)
	require.NoError(b, err)
	reply := &etcdpb.Reply{}
	require.NoError(b, proto.Unmarshal(encoded, reply))
	return reply
}

func (b *bench) put(key, value string, lease int64) *etcdpb.Reply {
	return b.apply(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease}}})
}

func grantOf(id, ttl int64) *etcdpb.Command {
	return &etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: id, TTL: ttl}}
}

// ETCD-2, ETCD-6: a request that exceeds a limit changes nothing, not even with its first put.
func TestRequestsBeyondALimitChangeNothing(t *testing.T) {
	all, end := []byte("a"), []byte("b")
	for want, c := range map[etcdpb.Failure]struct {
		limit func(*Limits)
		op    *etcdpb.RequestOp
	}{
		etcdpb.Failure_TOO_MANY_KEYS:    {func(l *Limits) { l.Deleted = 3 }, &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: all, RangeEnd: end}}},
		etcdpb.Failure_RESULT_TOO_LARGE: {func(l *Limits) { l.Result = 100 }, &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: all, RangeEnd: end}}},
		etcdpb.Failure_LEASE_FULL:       {func(l *Limits) { l.Deleted = 4 }, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: end, Lease: 7}}},
	} {
		b := newBench(t)
		b.apply(grantOf(7, 10))
		for i := range 4 {
			b.put(fmt.Sprint("a", i), strings.Repeat("v", 30), 7)
		}
		c.limit(&b.set.Limits)
		before := maps.Clone(b.records)
		first := &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("first")}}
		reply := b.apply(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{first, c.op}}}})
		require.Equal(t, want, reply.Failure)
		require.Equal(t, before, b.records)
		require.EqualValues(t, 6, b.put("next", "", 0).Revision)
	}
}

// ETCD-6: a deletion may have as many keys as the limit says, whatever else its transaction writes.
func TestOnlyDeletionsCountAgainstTheirLimit(t *testing.T) {
	b := newBench(t)
	b.set.Limits.Deleted = 2
	b.put("a1", "", 0)
	b.put("a2", "", 0)
	reply := b.apply(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{
		{RequestPut: &etcdpb.PutRequest{Key: []byte("b")}},
		{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b")}},
	}}}})
	require.Equal(t, etcdpb.Failure_SUCCESS, reply.Failure)
}

// Goal: a load takes the largest value, but only once older releases have left the partition.
func TestLoadedValuesFollowTheFeatureLevel(t *testing.T) {
	b := newBench(t)
	b.apply(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_BEGIN}})
	load := func(size int) etcdpb.Failure {
		kv := &etcdpb.KeyValue{Key: fmt.Append(nil, size), Value: make([]byte, size), Version: 1, CreateRevision: 1, ModRevision: 1}
		return b.apply(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_ADD, Records: []*etcdpb.Record{{Kv: kv}}}}).Failure
	}
	require.Equal(t, etcdpb.Failure_SUCCESS, load(DefaultRequest))
	require.Equal(t, etcdpb.Failure_MALFORMED, load(DefaultRequest+1))
	b.upgrade()
	require.Equal(t, etcdpb.Failure_SUCCESS, load(MaxRequest))
}

// ETCD-5: without any compaction by a client, and with the smallest budget, the records level off.
func TestHistoryStaysBoundedWithoutCompaction(t *testing.T) {
	b := newBench(t)
	b.set.Limits.History = 10_000
	most := 0
	for i := range 3000 {
		b.put(fmt.Sprint(i%5), "value", 0)
		b.now.Lease += 100 * time.Millisecond
		if i%10 == 0 {
			require.NoError(t, b.set.Advance(b.now, 1, b.records))
			b.set.EndBatch()
		}
		most = max(most, len(b.records))
	}
	require.Less(t, most, 600, "3000 puts write 6000 records of history")
}

// Goal: the encodings never change, because stored data and old logs depend on them. Method: all
// kinds of records, and the command that wrote the last of them.
func TestEncodingsAreStable(t *testing.T) {
	b := newBench(t)
	b.now = Now{Lease: time.Second, Margin: 20 * time.Millisecond, Log: 5}
	b.apply(&etcdpb.Command{Announce: &etcdpb.Member{ID: 3, ClientURLs: []string{"u"}}})
	b.apply(grantOf(7, 10))
	b.put("a", "x", 0)
	b.put("a", "yz", 7)
	var got []string
	for _, key := range slices.Sorted(maps.Keys(b.records)) {
		got = append(got, fmt.Sprintf("%x=%x", key, b.records[key]))
	}
	require.Equal(t, []string{
		"206b0001=03ffffffffffffffffff010000ffffffffffffffff7f0000008d5600010103430000",
		"206b00020000000000000007=0a8d560101",
		"206b000361=030002020702",
		"206b0004000000000000000200000000=020002010001000000000000016178",
		"206b0004000000000000000300000000=0300020207020200020100010161797a",
		"206b00050001610000000000000003=020002010001",
		"206b0006000000000000000761=",
		"206b00070000000000002b0d0000000000000007=",
		"206b0008=0a090a0508032201751005",
	}, got)
	command, err := proto.Marshal(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("a"), Value: []byte("yz"), Lease: 7}}})
	require.NoError(t, err)
	require.Equal(t, "120b12090a01611202797a1807", hex.EncodeToString(command))
	renewal, err := proto.Marshal(&etcdpb.Command{Renew: make([]uint64, MaxRenewals)})
	require.NoError(t, err)
	require.True(t, IsRenewal(renewal) && !IsRenewal(command))

	b.upgrade()
	for _, c := range []*etcdpb.Command{{Quota: proto.Int64(4096)}, {RetentionMs: proto.Int64(8000)}} {
		b.apply(c)
		settings, err := proto.Marshal(c)
		require.NoError(t, err)
		require.True(t, ChangesSettings(settings) && !ChangesSettings(command))
	}
	b.delete("a", "")
	require.Equal(t, "04ffffffffffffffffff010000ffffffffffffffff7f0000008d5600000100c9010000"+"8020c03e010000"+"0100"+"04e50f",
		hex.EncodeToString(b.records["\x20k\x00\x01"]))
	require.Equal(t, "040000000000", hex.EncodeToString(b.records["\x20k\x00\x09a"]))
}

// Goal: no command or query stops a replica, and all records stay valid.
func FuzzRequests(f *testing.F) {
	op := &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte{0}, PrevKv: true}}
	for _, m := range []proto.Message{
		&etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Compare: []*etcdpb.Compare{{Key: []byte("a")}}, Failure: []*etcdpb.RequestOp{op}}}},
		grantOf(-1, math.MinInt64), &etcdpb.Command{Renew: []uint64{7}}, &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: 3}},
		&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_REPLACE}},
		&etcdpb.Command{Quota: proto.Int64(1), RetentionMs: proto.Int64(math.MaxInt64)},
		&etcdpb.Query{Page: &etcdpb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z"), Revision: 2, Limit: 1}},
		&etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: &etcdpb.Position{Revision: 2}, PrevKv: true}},
	} {
		seed, err := proto.Marshal(m)
		require.NoError(f, err)
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		b := newBench(t)
		b.apply(grantOf(7, 2))
		b.put("a", "x", 0)
		b.put("a", "y", 7)
		b.upgrade()
		_, _, err := b.set.Query([]byte("k"), request, b.now)
		require.NoError(t, err)
		_, _, err = b.set.Freeze([]byte("k"), 1).QueryFrom(b.records, []byte("k"), request, b.now)
		require.NoError(t, err)
		_, err = b.set.Apply([]byte("k"), request, b.now, b.records)
		require.NoError(t, err)
		require.NoError(t, b.set.Advance(Now{Lease: time.Hour}, 10, b.records))
		for key, value := range b.records {
			require.NoError(t, CheckRecord([]byte(key[1:]), value))
		}
		_ = CheckRecord(request[:len(request)/2], request[len(request)/2:])
	})
}
