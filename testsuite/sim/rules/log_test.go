package rules

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
)

// threeTerms returns a log with the terms 1 1 2 2 3, and configurations at the indexes 1 and 4.
func threeTerms() Log {
	l := NewLog(&raft.Restored{})
	l.Append([]raft.Entry{
		{Index: 1, Term: 1, Kind: raft.EntryConfig, Data: []byte("a")},
		{Index: 2, Term: 1},
		{Index: 3, Term: 2},
		{Index: 4, Term: 2, Kind: raft.EntryConfig, Data: []byte("b")},
		{Index: 5, Term: 3},
	})
	return l
}

func TestAnAppendReplacesEntriesAndTheirConfigurations(t *testing.T) {
	l := threeTerms()
	require.Equal(t, "b", string(l.ConfigAt(5)))
	l.Append([]raft.Entry{{Index: 4, Term: 4}})
	require.Equal(t, uint64(4), l.Last)
	require.True(t, l.Has(3, 2))
	require.True(t, l.Has(4, 4))
	require.False(t, l.Has(5, 3))
	require.Equal(t, "a", string(l.ConfigAt(4)))
}

func TestAMarkKeepsLaterEntriesOnlyIfTheLogHasItsEntry(t *testing.T) {
	kept := threeTerms()
	kept.StartAfter(raft.Mark{Index: 3, Term: 2})
	require.Equal(t, []uint64{3, 5, 3}, []uint64{kept.Base, kept.Last, kept.LastTerm()})
	require.False(t, kept.Has(2, 1))
	require.Equal(t, "a", string(kept.ConfigAt(3)))
	require.Equal(t, "b", string(kept.ConfigAt(4)))

	replaced := threeTerms()
	replaced.Write(&raft.Persist{Mark: raft.Mark{Index: 3, Term: 4, Config: []byte("c")}, Entries: []raft.Entry{{Index: 3, Term: 4}}})
	require.Equal(t, []uint64{3, 3, 4}, []uint64{replaced.Base, replaced.Last, replaced.LastTerm()})
	require.Equal(t, "c", string(replaced.ConfigAt(3)))
}
