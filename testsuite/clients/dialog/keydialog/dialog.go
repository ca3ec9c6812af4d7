package keydialog

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// Client is one identity's way to a cluster.
type Client struct {
	// Conns has a connection to each node, and DialRedis connects to the node with an index.
	Conns     []grpc.ClientConnInterface
	DialRedis func(ctx context.Context, node int) (net.Conn, error)
	Go        *client.Client

	// leases has the leases that the identity has got, including those that have ended.
	leases []string
}

func (c *Client) storeAt(node int) storepb.StoreClient { return storepb.NewStoreClient(c.Conns[node]) }

func (c *Client) kvAt(node int) kvpb.KVClient { return kvpb.NewKVClient(c.Conns[node]) }

// Dialog is the only writer of the keys with a prefix. Its exported fields may be changed between
// two calls of its methods.
type Dialog struct {
	*dialog.Session
	*Client
	// Operator is a client that may use all keys. Only Round needs it.
	Operator *Client
	Keys     *Keys
	Prefix   string
	// Alone is set if the cluster has no other keys, so that calls may use all keys.
	Alone bool

	// ttls counts the TTLs that have been drawn.
	ttls int
	// granted has the leases of all identities, leaseTTLs those that exist, and queues the queue of
	// each lock.
	granted   []string
	leaseTTLs map[string]time.Duration
	queues    map[string][]*place
	// bulkyLeases has the leases whose records may list a long key, and so are large values.
	bulkyLeases map[string]bool
	// tokens has the last fencing token of each lock.
	tokens  map[string]uint64
	mirrors []*mirror
	// withdrawn is set while the client lacks permissions that it has had.
	withdrawn bool
	// focus is set while the calls of a contest are drawn. connections has the states of the Redis
	// connections in a contest.
	focus       *focus
	connections map[*socket]state
}

// Round makes each call and sends each command at least once.
func (d *Dialog) Round(ctx context.Context) {
	steps := append(slices.Concat(d.keySteps(), d.leaseSteps(), d.lockSteps(), d.goSteps()),
		dialog.Step{Method: "Watch", Weight: 3, Do: d.watch},
		dialog.Step{Weight: 1, Do: d.sendForbiddenCalls},
		dialog.Step{Weight: 1, Do: d.EveryCommand},
		dialog.Step{Weight: 5, Do: d.RandomPipeline},
		dialog.Step{Weight: 2, Do: d.scanAll},
		dialog.Step{Weight: 1, Do: d.compute},
		dialog.Step{Weight: 1, Do: d.burst},
		dialog.Step{Weight: 12, Do: d.contend},
	)
	d.Session.Round(ctx, steps, func(ctx context.Context) {
		d.settleLocks(ctx)
		if d.OneIn(6) {
			d.settleMirrors(ctx)
		}
	})
	d.settleMirrors(ctx)
}

// Converse makes some of the calls on keys that Store, KV and the Go client have.
func (d *Dialog) Converse(ctx context.Context, calls int) { d.Take(ctx, d.keySteps(), calls) }

// ConverseWithLeases is like Converse, but also uses leases, which it revokes in the end.
func (d *Dialog) ConverseWithLeases(ctx context.Context, calls int) {
	steps := append(d.keySteps(), d.leaseSteps()...)
	d.grantLease(ctx)
	d.Take(ctx, steps, calls)
	for _, lease := range d.leases {
		d.revoke(ctx, &storepb.RevokeLeaseRequest{Lease: lease})
	}
}

// burst starts dozens of dialogs at one instant, each on keys of its own.
func (d *Dialog) burst(ctx context.Context) {
	others := make([]*Dialog, dialog.Pick(d.Session, 3, 8, 24))
	zone := fmt.Sprintf("%s%s/%x/", d.Prefix, dialog.Pick(d.Session, zones...), d.Rand.Uint32())
	var talking sync.WaitGroup
	for i := range others {
		other := &Dialog{Session: d.Fork(), Client: &Client{Conns: d.Conns, DialRedis: d.DialRedis, Go: d.Go}, Keys: NewKeys(), Prefix: fmt.Sprint(zone, i, "/")}
		others[i] = other
		talking.Go(func() {
			if other.OneIn(2) {
				other.Converse(ctx, 4)
			} else {
				other.pipeline(ctx, 6)
			}
		})
	}
	talking.Wait()
	d.Count("calls in bursts of dialogs", int64(len(others)))
	for _, other := range others {
		if other.Ended() {
			d.End()
		}
		for _, key := range other.Keys.All() {
			// The other dialog may have drawn the same TTL, but no command compares the two.
			d.Keys.Put(key, other.Keys.entries[key])
		}
	}
}

// Leave ends the streams and the waiting calls at a node, which may then be stopped.
func (d *Dialog) Leave(ctx context.Context, node int) {
	d.leave(ctx, func(at int) bool { return at == node })
}

// Close ends all streams and waiting calls.
func (d *Dialog) Close(ctx context.Context) { d.leave(ctx, func(int) bool { return true }) }

func (d *Dialog) leave(ctx context.Context, leaves func(node int) bool) {
	d.cancelWaiters(ctx, leaves)
	d.closeMirrors(func(m *mirror) bool { return leaves(m.node) })
}

// Withdraw calls withdraw, which takes permissions out of the current condition. The calls that
// wait for a lock and have lost its permissions must be denied. Watches may stay open for as long
// as they reveal nothing.
func (d *Dialog) Withdraw(ctx context.Context, withdraw func()) {
	// Few of the calls of a round are still open at its end.
	for _, begin := range []func(context.Context){d.grantLease, d.lock, d.lock, d.grantLease, d.lock, d.lock, d.watch} {
		begin(ctx)
		d.settleLocks(ctx)
	}
	d.settleMirrors(ctx)
	for _, m := range d.mirrors {
		m.beforeWithdrawal = maps.Clone(d.Keys.entries)
	}
	withdraw()
	d.withdrawn = true
	d.denyWaiters(ctx)
	// The watched keys change before the client's next call, which might remind a node to check.
	d.asOperator(func() {
		for _, m := range d.mirrors {
			if lost := slices.DeleteFunc(m.ranges(), func(r dialog.Need) bool { return m.condition.Permits(r) }); len(lost) > 0 {
				d.Put(ctx, dialog.Pick(d.Session, lost...).From)
			}
		}
	})
	d.settleMirrors(ctx)
}

// CloseWithdrawn ends the watches that have lost their permissions, which may then be granted
// again.
func (d *Dialog) CloseWithdrawn(ctx context.Context) {
	d.settleMirrors(ctx)
	d.closeMirrors((*mirror).isWithdrawn)
	d.withdrawn = false
}

// zones are the first letters of keys after the prefix. Grants may differ between them.
var zones = []string{"a", "b", "c", "d"}

// GrantedPrefixes returns the prefixes for which a restricted client should get random grants.
func GrantedPrefixes(prefix string) (all []string) {
	for _, zone := range zones {
		all = append(all, prefix+zone)
	}
	return append(all, lockKeys(prefix+"a"), lockKeys(prefix+"b"))
}

// key draws one of a few keys. Some begin with others, some have the same tag, some have a byte
// that has a meaning in patterns, and one is as long as a key may be.
func (d *Dialog) key() string {
	if d.focus != nil {
		return d.focus.key
	}
	if !d.Condition.Faults && d.OneIn(40) {
		return d.Prefix + strings.Repeat("d", maxKey-len(d.Prefix))
	}
	special := "c" + dialog.Pick(d.Session, "*", "*", "?", "[", "]", "^", "-", `\`)
	return d.Prefix + dialog.Pick(d.Session, "a", "a", "a\x00", "a\xff", "b", "b", "b{t}", "c{t}", special, "d")
}

// smallValue is the size up to which a full disk lets a value get a TTL.
const smallValue = 4 << 10

func (d *Dialog) value() string {
	// Plans with faults may have small limits, at which the model does not predict the errors. The
	// calls of a contest read their key many times.
	if !d.Condition.Faults && d.focus == nil && d.OneIn(40) {
		if d.OneIn(16) {
			return strings.Repeat("v", maxValue)
		}
		return strings.Repeat("large", smallValue/4)
	}
	return dialog.Pick(d.Session, "", "0", "1", "-7", "42", "007", "1.5", "text", fmt.Sprint(d.Rand.Uint32()), fmt.Sprint(int64(math.MaxInt64)))
}

// DrawTTL draws a TTL that differs from the thousand before it, so that their order is certain.
func (d *Dialog) DrawTTL() time.Duration {
	const distinct = 1000
	d.ttls++
	return time.Duration(1+d.Rand.IntN(80)*distinct+d.ttls%distinct) * ttlUnit
}

// prefix draws the prefix of a range.
func (d *Dialog) prefix() string {
	if d.focus != nil {
		return d.focus.key
	}
	return d.Prefix + dialog.Pick(d.Session, "", "", "a", "b", "c")
}

func (d *Dialog) anyNode() int {
	if d.focus != nil {
		return dialog.Pick(d.Session, d.focus.nodes...)
	}
	return d.Rand.IntN(len(d.Conns))
}
