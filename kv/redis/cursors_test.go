package redis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/secure"
)

var alice, bob = secure.Identity{Role: secure.User, Name: "alice"}, secure.Identity{Role: secure.User, Name: "bob"}

// A page can be repeated, which clients do if its reply was lost. A cursor that was replaced is
// not taken for another one.
func TestCursorsLeadToTheirPage(t *testing.T) {
	var c cursors
	one := c.follow(alice, 0, nil, []byte("a"))
	two := c.follow(alice, one, nil, []byte("b"))
	require.Equal(t, two, c.follow(alice, one, nil, []byte("b")))
	for number, want := range map[uint64]string{one: "a", two: "b"} {
		got, err := c.find(alice, number, nil)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
	three := c.follow(alice, two, nil, []byte("c"))
	_, err := c.find(alice, one, nil)
	require.ErrorIs(t, err, errUnknownCursor, "two pages ago")
	_, err = c.find(alice, three, []byte("other"))
	require.ErrorIs(t, err, errOtherPrefix)
	require.Zero(t, c.follow(alice, three, nil, nil))
	for range maxScans {
		require.Less(t, c.follow(alice, 0, nil, []byte("other")), uint64(1)<<53)
	}
	for _, number := range []uint64{1, 1 << 63} {
		_, err = c.find(alice, number, nil)
		require.ErrorIs(t, err, errUnknownCursor)
	}
	got, _ := c.find(alice, three, nil)
	require.NotEqual(t, "c", string(got), "the least recently used scan is forgotten")
}

// REDIS-9: another user can neither use, advance nor evict a cursor, and many users stay within the
// bound of all scans.
func TestCursorsBelongToTheirUser(t *testing.T) {
	var c cursors
	prefix, long := []byte("alice/secret/"), make([]byte, 4<<10)
	own := c.follow(alice, 0, prefix, []byte("here"))
	for _, guess := range [][]byte{nil, prefix} {
		_, err := c.find(bob, own, guess)
		require.ErrorIs(t, err, errUnknownCursor)
	}
	c.follow(bob, c.follow(bob, own, prefix, long), prefix, long)
	for range 2 * maxScans {
		c.follow(bob, 0, nil, long)
	}
	require.LessOrEqual(t, c.bytes, maxScanBytes+1<<10)
	for i := range 2 * maxAllScanBytes / len(long) {
		c.follow(secure.Identity{Name: fmt.Sprint(i % 40)}, 0, nil, long)
	}
	require.LessOrEqual(t, c.bytes, maxAllScanBytes)
	got, err := c.find(alice, own, prefix)
	require.NoError(t, err)
	require.Equal(t, "here", string(got))
}
