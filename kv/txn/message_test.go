package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// Goal: no input makes the decoder panic, and an accepted message encodes to the same bytes.
// Method: fuzzing, starting from one message of each kind.
func FuzzDecode(f *testing.F) {
	for _, kind := range messageKinds {
		m := message{
			kind: kind, group: 3, from: 2, hops: 1, id: machine.TxnID{Coordinator: 4, Session: 1 << 63, Seq: 5},
			attempt: machine.Attempt{Term: 6, Count: 7}, participant: 8, index: 9, decision: 10, body: []byte{0, 1},
		}
		f.Add(m.append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decode(b)
		if err != nil {
			return
		}
		require.Equal(t, b, m.append(nil))
	})
}
