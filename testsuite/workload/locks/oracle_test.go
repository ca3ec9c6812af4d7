package locks

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// threeClients returns a checker of three clients of one lock, whose clocks differ by up to a
// tenth.
func threeClients() *checker {
	client := Client{Name: "a", TTL: 11 * time.Second, Drift: 100_000}
	return &checker{clients: []Client{client, client, client}, firstClient: 3, drift: client.Drift, tokens: map[string]uint64{}}
}

// Goal: a client gets a lock only when nobody else has it, and with a higher token. Method: clients
// that take turns, and ones that do not.
func TestLocksHaveOneHolderAndTokensThatGrow(t *testing.T) {
	l := threeClients()
	require.Zero(t, l.acquired(0, 5, nil))
	require.Zero(t, l.acquired(1, 7, nil))
	require.Equal(t, "token", l.acquired(0, 7, nil).aspect)
	require.Equal(t, "token", l.acquired(0, 6, nil).aspect)
	wrong := l.acquired(0, 8, []int{2})
	require.Equal(t, "two-holders", wrong.aspect)
	require.Contains(t, wrong.message, "client 5 still holds it")
	l = threeClients()
	l.versionBase = 100
	require.Equal(t, "token", l.acquired(0, 100, nil).aspect, "in a restored cluster")
}

// Goal: nobody relies on a lease for too long, and none ends early. Method: times around those that
// the clocks permit: 9 s of a slow clock are 10 s, as are 11 s of a fast one.
func TestLeasesOfLocksLastForTheirTTL(t *testing.T) {
	l, s := threeClients(), time.Second
	require.Zero(t, l.kept(0, 8*s))
	require.Equal(t, "kept-too-long", l.kept(0, 9*s).aspect)
	require.Zero(t, l.lost(0, 9*s, 8*s), "the client's clock is fast")
	require.Zero(t, l.lost(0, 8*s, 10*s), "the leader's clock is fast")
	require.Equal(t, "lost-early", l.lost(0, 8*s, 9*s).aspect)
}

// Goal: what a lock guards is only written for its holder. Method: the states before and after a
// command.
func TestGuardedKeysAreWrittenForTheHolderOnly(t *testing.T) {
	pairs := func(value string, version uint64, queue ...uint64) (all []machine.Pair) {
		if version > 0 {
			all = append(all, machine.Pair{Key: []byte("guarded/{a}.3"), Value: []byte(value), Version: version})
		}
		for _, v := range queue {
			all = append(all, machine.Pair{Key: []byte("lock/{a}/x"), Version: v})
		}
		return all
	}
	l := threeClients()
	before := pairs("", 0, 6, 5)
	require.Empty(t, l.unguarded(before, pairs("5", 9, 6, 5)))
	require.Empty(t, l.unguarded(pairs("5", 9, 6, 5), pairs("5", 9, 6)), "it is not written again")
	require.Contains(t, l.unguarded(before, pairs("6", 9, 6, 5)), "written with token 6, and the token of the holder is 5")
	require.NotEmpty(t, l.unguarded(before, pairs("5", 9, 6)))
	require.NotEmpty(t, l.unguarded(before, pairs("5", 9)))
	l.versionBase = 10
	require.Empty(t, l.unguarded(nil, pairs("5", 9)), "a restore writes it")
}
