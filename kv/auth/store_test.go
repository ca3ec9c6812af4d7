package auth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// ACCESS-1: each method of the Store service has a rule that keeps viewers out, and there are no
// other rules.
func TestEveryStoreMethodHasARule(t *testing.T) {
	service := storepb.File_kv_kvpb_storepb_holdfast_proto.Services().Get(0)
	require.Len(t, storeRules, service.Methods().Len())
	for i := range service.Methods().Len() {
		name := "/" + string(service.FullName()) + "/" + string(service.Methods().Get(i).Name())
		required, public, known := methodRule(name)
		require.True(t, known && !public, name)
		require.NotZero(t, required&Data, name)
	}
	_, _, known := methodRule("/holdfast.store.v1.Store/Destroy")
	require.False(t, known)
}
