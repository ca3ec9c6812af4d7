package keyspace

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// releasedPage is the reply to a page as released programs encode it.
func releasedPage(t testing.TB, from, to int) (*etcdpb.Reply, []byte) {
	page := &etcdpb.RangeResponse{Count: 77}
	for i := from; i < to; i++ {
		page.Kvs = append(page.Kvs, &etcdpb.KeyValue{Key: fmt.Append(nil, i), Value: make([]byte, 20*i), Version: 1, Lease: math.MinInt64})
	}
	reply := &etcdpb.Reply{Revision: 9, Compacted: -1, Op: &etcdpb.ResponseOp{ResponseRange: page}, NextKey: []byte("next")}
	encoded, err := proto.Marshal(reply)
	require.NoError(t, err)
	return reply, encoded
}

// Goal: a response can be cut after any key, and its parts are valid messages of RangeStream.
func TestEncodedRangesAreCutBetweenKeys(t *testing.T) {
	const perPage, pages = 4, 3
	for n := range perPage*pages + 1 {
		var want []*etcdpb.KeyValue
		r := EncodedRange{Rest: &etcdpb.RangeResponse{More: true}}
		for page := range pages {
			reply, encoded := releasedPage(t, page*perPage, (page+1)*perPage)
			_, keys, err := DecodePage(encoded)
			require.NoError(t, err)
			r.Keys = append(r.Keys, keys)
			want = append(want, reply.Op.ResponseRange.Kvs...)
		}
		first, ok := r.Cut(int64(n))
		require.Equal(t, n < len(want), ok)
		if ok {
			requireStreamed(t, &etcdpb.RangeResponse{Kvs: want[:n]}, first)
			want = want[n:]
		}
		requireStreamed(t, &etcdpb.RangeResponse{Kvs: want, More: true}, r)
	}
}

func requireStreamed(t *testing.T, want *etcdpb.RangeResponse, r EncodedRange) {
	parts, err := r.EncodeStreamed()
	require.NoError(t, err)
	var got etcdpb.RangeStreamResponse
	require.NoError(t, proto.Unmarshal(slices.Concat(parts...), &got))
	require.True(t, proto.Equal(want, got.RangeResponse), "want %v, got %v", want, got.RangeResponse)
}

// Goal: whatever DecodePage accepts means the same to protobuf's decoder.
func FuzzDecodePage(f *testing.F) {
	_, released := releasedPage(f, 0, 3)
	f.Add(released)
	b := newBench(f)
	b.put("a", "value", 0)
	query, err := proto.Marshal(&etcdpb.Query{Page: &etcdpb.RangeRequest{Key: []byte("a")}})
	require.NoError(f, err)
	current, _, err := b.set.Query([]byte("k"), query, b.now)
	require.NoError(f, err)
	f.Add(current)

	f.Fuzz(func(t *testing.T, encoded []byte) {
		got, keys, err := DecodePage(encoded)
		if slices.Equal(encoded, released) || slices.Equal(encoded, current) {
			require.NoError(t, err)
			require.NotEmpty(t, keys)
		}
		var want etcdpb.Reply
		if err != nil || proto.Unmarshal(encoded, &want) != nil {
			return
		}
		if len(keys) > 0 {
			require.Empty(t, got.Op.ResponseRange.Kvs)
			require.NoError(t, merging.Unmarshal(keys, got.Op.ResponseRange))
		}
		require.True(t, proto.Equal(&want, got), "want %v, got %v", &want, got)
	})
}
