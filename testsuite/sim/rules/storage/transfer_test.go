package storage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/transfer"
)

// A node's later replica of a group may use a stream ID again. The acknowledgements of its transfer
// count although their Try is lower than that of the first transfer.
func TestTransfersOfTwoTermsAreToldApart(t *testing.T) {
	var n node
	probe := func(term, try, position uint64) {
		n.sendingChunk(&transfer.Chunk{Kind: transfer.Probe, Group: 1, To: 2, Term: term, Stream: 1})
		n.receivedAck(&transfer.Ack{
			Group: 1, From: 2, Term: term, Stream: 1, Try: try,
			Status: transfer.Accepting, At: transfer.Position{Next: position},
		})
	}
	probe(3, 9, 5)
	probe(7, 1, 8)
	require.EqualValues(t, 8, n.transfers.stream(1, 2).told)
}
