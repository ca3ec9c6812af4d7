package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// there is the result of reading an existing key, and absent is the result for a missing key.
func there(value string, version uint64) *ItemResult {
	return &ItemResult{Found: true, Value: []byte(value), Version: version}
}

var absent = &ItemResult{}

// Each read becomes a condition of the batch, which is merged into the put if the same key is put.
// Only the last write of a key counts, along with the increments after it.
func TestTxBecomesABatch(t *testing.T) {
	a, b, v := []byte("a"), []byte("b"), []byte("v")
	for _, c := range []struct {
		name string
		run  func(tx *Tx)
		want []Item
	}{
		{"nothing", func(*Tx) {}, nil},
		{"reads only", func(tx *Tx) { tx.Read(a, there("1", 7)) }, nil},
		{"read and put", func(tx *Tx) { tx.Read(a, there("1", 7)); tx.Put(a, v, 0) }, []Item{{Kind: CASVersion, Key: a, Value: v, ExpectVersion: 7}}},
		{"absent and put", func(tx *Tx) { tx.Read(a, absent); tx.Put(a, v, time.Second) }, []Item{{Kind: PutIfAbsent, Key: a, Value: v, TTL: time.Second}}},
		{"read and deleted", func(tx *Tx) { tx.Read(a, there("1", 7)); tx.Delete(a) }, []Item{{Kind: RequireVersion, Key: a, ExpectVersion: 7}, {Kind: Delete, Key: a}}},
		{"read, another put", func(tx *Tx) { tx.Read(b, absent); tx.Put(a, v, 0) }, []Item{{Kind: RequireAbsent, Key: b}, {Kind: Put, Key: a, Value: v}}},
		{"put twice", func(tx *Tx) { tx.Put(a, b, 0); tx.Put(a, v, 0) }, []Item{{Kind: Put, Key: a, Value: v}}},
		{"put and deleted", func(tx *Tx) { tx.Put(a, b, 0); tx.Delete(a) }, []Item{{Kind: Delete, Key: a}}},
		{"incremented and put", func(tx *Tx) { tx.Increment(a, 1); tx.Put(a, v, 0) }, []Item{{Kind: Put, Key: a, Value: v}}},
		{"read and incremented", func(tx *Tx) { tx.Read(a, there("1", 7)); tx.Increment(a, 2) }, []Item{{Kind: RequireVersion, Key: a, ExpectVersion: 7}, {Kind: Increment, Key: a, Delta: 2}}},
		{
			"read, put and incremented", func(tx *Tx) { tx.Read(a, there("1", 7)); tx.Put(a, v, 0); tx.Increment(a, 2) },
			[]Item{{Kind: CASVersion, Key: a, Value: v, ExpectVersion: 7}, {Kind: Increment, Key: a, Delta: 2}},
		},
		{
			"required", func(tx *Tx) { _ = tx.Require(Item{Kind: RequireVersion, Key: b, ExpectVersion: 3}); tx.Delete(a) },
			[]Item{{Kind: RequireVersion, Key: b, ExpectVersion: 3}, {Kind: Delete, Key: a}},
		},
		{"required only", func(tx *Tx) { _ = tx.Require(Item{Kind: RequireAbsent, Key: b}) }, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var tx Tx
			c.run(&tx)
			require.Equal(t, c.want, tx.Items())
			require.Equal(t, c.want, tx.Items(), "it may be asked again")
		})
	}
}

// A transaction sees its own writes, and what it read before, whatever its caller does with
// buffers.
func TestTxSeesItsOwnWrites(t *testing.T) {
	var tx Tx
	key, value := []byte("k"), []byte("v")
	sees := func(want []byte) {
		t.Helper()
		got, known, err := tx.Get([]byte("k"))
		require.NoError(t, err)
		require.True(t, known)
		require.Equal(t, want, got)
		if len(got) > 0 {
			got[0] = 'x'
		}
	}
	_, known, err := tx.Get(key)
	require.NoError(t, err)
	require.False(t, known)
	tx.Read(key, there("old", 7))
	sees([]byte("old"))
	tx.Put(key, value, 0)
	key[0], value[0] = 'x', 'x'
	sees([]byte("v"))
	sees([]byte("v"))
	tx.Put([]byte("k"), nil, 0)
	sees([]byte{})
	tx.Delete([]byte("k"))
	sees(nil)
	tx.Increment([]byte("k"), 1)
	_, _, err = tx.Get([]byte("k"))
	require.ErrorContains(t, err, "not known after an increment")
	tx.Put([]byte("k"), []byte("v"), 0)
	sees([]byte("v"))
	require.Error(t, tx.Require(Item{Kind: Put, Key: key}))
}

// A single read is always consistent, but several reads need validation. A changed read takes
// precedence over a failed condition.
func TestTxChecksWhatWasRead(t *testing.T) {
	var tx Tx
	tx.Read([]byte("a"), there("1", 7))
	tx.Put([]byte("w"), nil, 0)
	require.Nil(t, tx.Gets(false))
	require.Len(t, tx.Gets(true), 1)
	tx.Read([]byte("b"), absent)
	require.Equal(t, []Item{{Kind: Get, Key: []byte("a")}, {Kind: Get, Key: []byte("b")}}, tx.Gets(false))
	require.NoError(t, tx.Require(Item{Kind: RequireValue, Key: []byte("c"), ExpectValue: []byte("on")}))
	require.Len(t, tx.Gets(false), 3)
	for _, c := range []struct {
		name    string
		now     [3]*ItemResult
		changed bool
		failed  bool
	}{
		{"as read", [3]*ItemResult{there("1", 7), absent, there("on", 1)}, false, false},
		{"newer", [3]*ItemResult{there("1", 8), absent, there("on", 1)}, true, false},
		{"deleted", [3]*ItemResult{absent, absent, there("on", 1)}, true, false},
		{"written", [3]*ItemResult{there("1", 7), there("", 9), there("on", 1)}, true, false},
		{"condition", [3]*ItemResult{there("1", 7), absent, there("off", 1)}, false, true},
		{"condition, absent", [3]*ItemResult{there("1", 7), absent, absent}, false, true},
		{"both", [3]*ItemResult{there("1", 8), absent, absent}, true, false},
	} {
		changed, failed := tx.Check([]ItemResult{*c.now[0], *c.now[1], *c.now[2]})
		require.Equal(t, c.changed, changed, c.name)
		require.Equal(t, c.failed, failed != nil, c.name)
	}
}
