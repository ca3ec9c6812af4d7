package locks

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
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

// Goal: places, holders and waits are compared with the queue. Method: a queue whose keys and
// versions have different orders, beside a key of a lock with a longer name.
func TestQueuesAreCheckedByVersion(t *testing.T) {
	pair := func(member string, version uint64) machine.Pair {
		return machine.Pair{Key: []byte("lock/{a}/" + member), Value: []byte("8000000000000001 " + member), Version: version}
	}
	state := &oracle.State{Pairs: []machine.Pair{pair("b}/w", 1), pair("x", 7), pair("y", 3), pair("z", 5)}}
	queue := queueIn(state.Pairs, "a")
	require.Equal(t, []uint64{3, 5, 7}, versionsOf(queue))
	y, z := &kvpb.LockWaiter{Key: queue[0].Key, Version: 3, Lease: 1<<63 | 1}, &kvpb.LockWaiter{Key: queue[1].Key, Version: 5, Lease: 1<<63 | 1}
	for place, correct := range map[*kvpb.LockPlace]bool{
		{Version: 3}: true,
		{Version: 7, Ahead: []*kvpb.LockWaiter{z, y}}:          true,
		{Version: 7, Ahead: []*kvpb.LockWaiter{z}, More: true}: true,
		{Version: 7, Ahead: []*kvpb.LockWaiter{z}}:             false,
		{Version: 7, Ahead: []*kvpb.LockWaiter{y}, More: true}: false,
		{Version: 5}: false,
		{Version: 9}: false,
	} {
		require.Equal(t, correct, misplaced(queue, place) == violation{}, "%v", place)
	}
	require.Zero(t, outOfTurn(queue, 3))
	require.Equal(t, "out-of-turn", outOfTurn(queue, 5).aspect)
	require.Zero(t, wrongHolder(queue, []byte("y"), 3))
	require.Equal(t, "wrong-holder", wrongHolder(queue, nil, 0).aspect)
	require.Zero(t, lostWakeUp(state, [][]byte{z.Key, y.Key}, z.Key))
	require.Equal(t, "lost-wake-up", lostWakeUp(state, [][]byte{z.Key, []byte("lock/{a}/gone")}, z.Key).aspect)
}
