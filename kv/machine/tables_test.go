package machine

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Goal: the machine can execute every operation that its decoder accepts. Method: look up the row
// of each valid kind.
func TestEveryOperationHasARow(t *testing.T) {
	for n := range math.MaxUint8 + 1 {
		if kind := kvop.Kind(n); kind.Valid() {
			require.Less(t, n, len(operations), "%v", kind)
			row := operations[kind]
			require.True(t, row.effect != noEffect || row.evaluate != nil, "%v", kind)
			require.Equal(t, kind.ReadOnly(), row.effect == readsKey || row.effect == checksRange, "%v", kind)
			require.Equal(t, kind.UsesRange(), row.effect == checksRange || row.effect == deletesRange, "%v", kind)
			require.Equal(t, kind.UsesKey(), row.effect != updatesLease && !kind.UsesRange(), "%v", kind)
		}
	}
}

// Goal: the decoder accepts exactly the commands in the table, and each row is complete. Method:
// encode and decode every possible kind.
func TestOnlyCommandsWithARowAreDecoded(t *testing.T) {
	for n := range math.MaxUint8 + 1 {
		kind := CommandKind(n)
		_, err := DecodeCommand(AppendCommand(nil, &Command{Kind: kind, Txn: &TxnPart{}, Keyspace: &KeyspacePart{}}))
		require.Equal(t, kind.valid(), err == nil, "%v", kind)
		if row := kind.spec(); kind.valid() {
			require.NotEmpty(t, row.name, "command %d", n)
			require.True(t, feature.LevelFirst <= row.level && row.level <= feature.MaxLevel, "%v", kind)
		}
	}
}
