package core

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A read keeps no values beyond those that Op.AdmitValues admits, and fails without them.
func TestValuesThatAreNotAdmittedAreDropped(t *testing.T) {
	s := shardScript(t, 3, 3, nil)
	op := multi(MultiGet, 3, 1)
	var sizes []int
	op.AdmitValues = func(bytes int) bool {
		sizes = append(sizes, bytes)
		return bytes <= 10
	}
	s.submit(op)
	for i := range 3 {
		sent := s.sent[i]
		s.answer(sent, &kvpb.Response{
			Code: kvpb.Code_OK, Partition: sent.Request.Partition, Index: 40, Node: 9,
			Results: []*kvpb.OpResult{{Found: true, Value: make([]byte, 10)}},
		})
	}
	d := s.completion()
	require.Equal(t, []int{10, 20, 30}, sizes)
	require.Equal(t, Failed, d.Outcome)
	kept := 0
	for _, it := range d.Result.Items {
		kept += len(it.Value)
	}
	require.Equal(t, 10, kept)
}
