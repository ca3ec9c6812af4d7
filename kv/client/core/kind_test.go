package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Each kind has its wire form, takes only the arguments that belong to it, and has the expected
// variants for TTLs.
func TestKindsOnTheWire(t *testing.T) {
	const put, get = kvpb.OpKind_PUT, kvpb.OpKind_GET
	v, e := []byte("value"), []byte("expected")
	want := map[Kind]*kvpb.Op{
		Put:            {Kind: put, Value: v},
		Get:            {Kind: get},
		Delete:         {Kind: kvpb.OpKind_ERASE},
		CASVersion:     {Kind: put, Value: v, Cond: kvpb.Condition_VERSION_IS, CondVersion: 7},
		CASValue:       {Kind: put, Value: v, Cond: kvpb.Condition_VALUE_IS, CondValue: e},
		PutIfAbsent:    {Kind: put, Value: v, Cond: kvpb.Condition_ABSENT},
		Increment:      {Kind: kvpb.OpKind_INCREMENT},
		BeginLease:     {Kind: kvpb.OpKind_LEASE},
		KeepLease:      {Kind: kvpb.OpKind_KEEP_LEASE},
		EndLease:       {Kind: kvpb.OpKind_END_LEASE},
		RequireVersion: {Kind: get, Cond: kvpb.Condition_VERSION_IS, CondVersion: 7},
		RequireValue:   {Kind: get, Cond: kvpb.Condition_VALUE_IS, CondValue: e},
		RequireAbsent:  {Kind: get, Cond: kvpb.Condition_ABSENT},
		Expire:         {Kind: kvpb.OpKind_EXPIRE},
		RequireRange:   {Kind: kvpb.OpKind_CHECK_RANGE},
	}
	for n := range 256 {
		kind := Kind(n)
		require.Equal(t, want[kind] != nil, kind.allowedInBatch(), kind)
		require.Equal(t, kind == RequireVersion || kind == RequireValue || kind == RequireAbsent, kind.isRequirement(), kind)
		if want[kind] != nil {
			got := &kvpb.Op{}
			fillOp(got, kind, nil, v, 7, e)
			require.True(t, proto.Equal(want[kind], got), "%s: %v", kind, got)
		}
	}
	for _, c := range []struct {
		item Item
		want kvpb.OpKind
	}{
		{Item{Kind: Put, KeepTTL: true}, kvpb.OpKind_PUT_KEEP_TTL},
		{Item{Kind: Put, ReadTTL: true}, put},
		{Item{Kind: Put, KeepTTL: true, TTL: time.Second}, kvpb.OpKind_LEASED_PUT},
		{Item{Kind: Increment, KeepTTL: true}, kvpb.OpKind_INCREMENT_KEEP_TTL},
		{Item{Kind: Get, ReadTTL: true}, kvpb.OpKind_GET_TTL},
		{Item{Kind: Get, KeepTTL: true}, get},
		{Item{Kind: Delete, KeepTTL: true, ReadTTL: true}, kvpb.OpKind_ERASE},
		{Item{Kind: KeepLease, KeepTTL: true, ReadTTL: true}, kvpb.OpKind_KEEP_LEASE},
	} {
		o := &op{group: &group{}, spec: Op{Kind: Batch, Items: []Item{c.item}}}
		require.Equal(t, c.want, o.request(0).Ops[0].Kind, "%+v", c.item)
	}
}
