package backup

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

// memoryChain holds the files of a chain.
type memoryChain [][]byte

func (m memoryChain) open(t require.TestingT) *Chain {
	var readers []*reader
	for _, data := range m {
		r, err := newReader(bytes.NewReader(data))
		require.NoError(t, err)
		readers = append(readers, r)
	}
	return &Chain{merged: merge(readers), Header: readers[len(readers)-1].header}
}

// add appends a backup of a state that was taken some time after anyTime.
func (m *memoryChain) add(t require.TestingT, after time.Duration, state []Entry) {
	h := header(ID(len(*m)+1), ID(len(*m)))
	h.TTLs, h.Time = true, anyTime.Add(after)
	entries := func(yield func(Entry, error) bool) {
		for i := 0; i < len(state) && yield(state[i], nil); i++ {
		}
	}
	if len(*m) > 0 {
		entries = Changes(m.open(t), h, entries)
	}
	var b bytes.Buffer
	_, err := Write(&b, h, entries)
	require.NoError(t, err)
	*m = append(*m, b.Bytes())
}

// BAK-6: a chain yields the TTLs of its last backup, although versions stay the same, leases are
// renewed, and the clock of the backups differs from the cluster's.
func TestChainsYieldTheLastTTLs(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		duration := func(label string, least, most time.Duration) time.Duration {
			return time.Duration(rapid.Int64Range(least.Milliseconds(), most.Milliseconds()).Draw(t, label)) * time.Millisecond
		}
		state := []Entry{
			{Partition: 1, Key: []byte("forever"), Value: []byte("1"), Version: 1},
			{Partition: 1, Key: []byte("leased"), Value: []byte("2"), Version: 2, Leased: true},
			{Partition: 2, Key: []byte("session"), Value: []byte("3"), Version: 3, TTL: duration("ttl", time.Second, 9*time.Hour)},
		}
		var chain memoryChain
		var clock time.Duration
		for range rapid.IntRange(1, 6).Draw(t, "backups") {
			passed := duration("passed", 0, time.Hour)
			clock += passed + duration("clock error", -9*time.Second, 9*time.Second)
			state[1].TTL, state[2].TTL = duration("lease", time.Millisecond, time.Hour), max(state[2].TTL-passed, time.Millisecond)
			chain.add(t, clock, state)
			i := 0
			for e, err := range chain.open(t).All() {
				require.NoError(t, err)
				want := state[i]
				require.GreaterOrEqual(t, e.TTL, want.TTL)
				require.LessOrEqual(t, e.TTL, want.TTL+min(4*time.Second, want.TTL/100))
				e.TTL = want.TTL
				require.Equal(t, want, e)
				i++
			}
			require.Len(t, state, i)
		}
	})
}

// An incremental backup does not repeat keys whose TTLs have only run down.
func TestPassingTimeIsNotAChange(t *testing.T) {
	var chain memoryChain
	for hour := range time.Duration(3) {
		var state []Entry
		for i := range 100 {
			state = append(state, Entry{Partition: 1, Key: fmt.Appendf(nil, "k%03d", i), Version: 1, TTL: (24 - hour) * time.Hour})
		}
		chain.add(t, hour*(time.Hour+time.Second/2), state)
	}
	_, entries, err := decode(chain[2])
	require.NoError(t, err)
	require.Empty(t, entries)
}

// The file was written by the last release with version 1 of the format.
func TestVersion1IsStillRead(t *testing.T) {
	data, err := os.ReadFile("testdata/version1.backup")
	require.NoError(t, err)
	h, entries, err := decode(data)
	require.NoError(t, err)
	require.False(t, h.TTLs)
	require.Nil(t, h.Users)
	require.Len(t, entries, 1)
	require.Equal(t, "key=value", fmt.Sprintf("%s=%s", entries[0].Key, entries[0].Value))
}

// A derived ID identifies its cluster and its time.
func TestDerivedIDsNameTheirCluster(t *testing.T) {
	h, other := header(1, 0), header(1, 0)
	other.Cluster++
	at, ours := h.TimeOf(h.DerivedID())
	require.True(t, ours)
	require.Equal(t, anyTime, at)
	_, ours = other.TimeOf(h.DerivedID())
	require.False(t, ours)
}
