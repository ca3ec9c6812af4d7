package fields_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

func TestFillReachesEveryField(t *testing.T) {
	values := fields.Values{
		"key": func() any { return []byte("k") }, "value": func() any { return []byte("v") },
		"ttl_ms": func() any { return uint64(1) }, "PutRequest.ttl_ms": func() any { return uint64(2) },
		"lease": func() any { return "1" }, "delta": func() any { return int64(1) }, "version": func() any { return uint64(1) },
	}
	random, occurred := rand.New(rand.NewPCG(1, 0)), map[string]bool{}
	for range 200 {
		txn := fields.Fill(&storepb.TxnRequest{}, random, values)
		fields.Visit(txn, func(name string, set bool) { occurred[name] = occurred[name] || set })
		for _, op := range txn.Operations {
			if put := op.GetPut(); put != nil {
				require.EqualValues(t, 2, put.TtlMs, "a qualified name wins")
			}
		}
	}
	require.Contains(t, occurred, string((&storepb.SetTTLRequest{}).ProtoReflect().Descriptor().FullName())+".if_no_ttl")
	for name, set := range occurred {
		require.True(t, set, name)
	}
}

func TestFillNamesAFieldWithoutValues(t *testing.T) {
	defer func() { require.Contains(t, recover(), "GetRequest.key") }()
	fields.Fill(&storepb.GetRequest{}, rand.New(rand.NewPCG(1, 0)), nil)
}
