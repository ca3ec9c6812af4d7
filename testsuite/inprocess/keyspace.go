package inprocess

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleKeyspace requires that deleting all keys spares exactly the records of leases and locks.
const OracleKeyspace = "keyspace"

// keyspace sends the commands that use very many keys, or all of them, to a healed cluster. No
// workload can do that while the others run. It gives up at any error, since other checks cover
// those.
type keyspace struct {
	*redisDialog
	client *client.Client
	store  storepb.StoreClient
	// guards are the keys of the locks that it holds, and lease is its lease of the Store service.
	guards []string
	lease  string
}

func newKeyspace(r *Run) *Activity {
	s := r.Stream("keyspace")
	if s.IntN(3) == 2 || r.Plan.Upgrade != nil || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	return &Activity{Finale: func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		n := r.Cluster.FirstLeader()
		if n == nil {
			return nil
		}
		c, err := dialUnlimited(ctx, r.Operator, "")
		if err != nil {
			return err
		}
		defer c.Close()
		conn, err := r.Operator.DialGRPC(n)
		if err != nil {
			return err
		}
		defer conn.Close()
		redis, err := r.Operator.Dial(ctx, n.RedisAddress())
		if err != nil {
			return nil // the node may have been removed just now
		}
		defer redis.Close()
		k := &keyspace{redisDialog: &redisDialog{node: n, random: s, conn: redis, in: bufio.NewReader(redis)}, client: c, store: storepb.NewStoreClient(conn)}
		k.run(ctx)
		return nil
	}}
}

// fewKeys is the number of keys before each deletion but the first.
const fewKeys = 6

func (k *keyspace) run(ctx context.Context) {
	defer k.takeLocks(ctx)()
	flush := func(command string) func() bool { return func() bool { return k.send(command) == "OK" } }
	wipes := map[string]func() bool{
		"FLUSHDB": flush("FLUSHDB"), "FLUSHALL": flush("FLUSHALL"),
		"Client.DeleteRange": func() bool { return errorOf(k.client.DeleteRange(ctx, client.ListSpec{})) == nil },
		"Store.DeleteRange": func() bool {
			return errorOf(k.store.DeleteRange(ctx, &storepb.DeleteRangeRequest{AllKeys: true})) == nil
		},
	}
	names := slices.Sorted(maps.Keys(wipes))
	// The first size is beyond a transaction or a step, even after some keys were deleted.
	size := 1600
	if k.node.cluster.run.Variant.Tuning.RedisAtOnce > 0 { // it takes many pages instead
		size = 40
	}
	for _, i := range k.random.Perm(len(names)) {
		k.useManyKeys(size)
		k.wipe(ctx, names[i], wipes[names[i]])
		size = fewKeys
	}
	k.expect("OK", "QUIT")
}

// takeLocks takes a lock with the Go client and one with the Store service.
func (k *keyspace) takeLocks(ctx context.Context) (release func()) {
	const ttl = time.Minute
	lock, err := k.client.TryLock(ctx, "keyspace/go", client.LockOptions{TTL: ttl})
	if err == nil {
		k.guards = append(k.guards, string(lock.Guard().Key))
	}
	granted, _ := k.store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(ttl.Milliseconds())}) // it is nil after an error
	k.lease = granted.GetLease()
	if held, _ := k.store.Lock(ctx, &storepb.LockRequest{Name: "keyspace/store", Lease: k.lease}); held.GetAcquired() {
		k.guards = append(k.guards, string(held.Guard.Key))
	}
	return func() {
		if err == nil {
			_ = lock.Unlock(ctx) // both expire otherwise
		}
		_, _ = k.store.RevokeLease(ctx, &storepb.RevokeLeaseRequest{Lease: k.lease})
	}
}

// useManyKeys writes n keys, deletes a part of them, and reads them in all ways.
func (k *keyspace) useManyKeys(n int) {
	// Only the records of leases and locks are special, not the keys that merely resemble them.
	lookalikes := []string{"lock/{keyspace/go}/other", "1", "_holdfast", "1", "\xff", "1", "", "1"}
	prefix := fmt.Sprintf("keyspace/%x/", k.random.Uint32())
	var keys, pairs, deleted, values, left []string
	for i := range n {
		key, value := fmt.Sprintf("%s%04d", prefix, i), strconv.Itoa(i)
		keys, pairs = append(keys, key), append(pairs, key, value)
		if i%3 == 1 {
			deleted, value = append(deleted, key, key+"-missing"), "nil"
		} else {
			left = append(left, key)
		}
		values = append(values, value)
	}
	for _, c := range []struct {
		want, command string
		args          []string
	}{
		{"OK", "MSET", slices.Concat(pairs, lookalikes)},
		{strconv.Itoa(n - len(left)), "DEL", deleted},
		{fmt.Sprint(values), "MGET", keys},
		{strconv.Itoa(len(left)), "EXISTS", keys},
		{fmt.Sprint(left), "KEYS", []string{prefix + "*"}},
	} {
		reply := k.send(append([]string{c.command}, c.args...)...)
		if isTransient(reply) { // slow nodes and small limits can cause that
			k.node.cluster.run.Logf("%s of %d arguments has failed: %v", c.command, len(c.args), reply)
			k.ended = false
			return
		}
		k.compare(reply, c.want, []string{c.command, c.args[0]})
	}
	if !k.ended && n > fewKeys {
		k.node.cluster.run.Count("keys of large Redis commands compared", int64(n))
	}
}

// isTransient reports whether a reply is an error after which a client may try again.
func isTransient(reply any) bool {
	text, _ := reply.(resp.Error)
	return strings.HasPrefix(string(text), "UNAVAILABLE ") || strings.HasPrefix(string(text), "UNKNOWN ")
}

// versions returns the version of each key, or nil.
func (k *keyspace) versions(ctx context.Context) map[string]uint64 {
	listed, err := k.client.List(ctx, client.ListSpec{KeysOnly: true})
	if err != nil {
		return nil
	}
	versions := map[string]uint64{}
	for _, p := range listed.Pairs {
		versions[string(p.Key)] = p.Version
	}
	return versions
}

// wipe deletes all keys. A write whose outcome was unknown may still create one afterwards.
func (k *keyspace) wipe(ctx context.Context, how string, do func() bool) {
	if k.ended {
		return
	}
	before := k.versions(ctx)
	k.ended = !do()
	if k.ended {
		return
	}
	after := k.versions(ctx)
	if before == nil || after == nil {
		return
	}
	for key, version := range after {
		isRecord := strings.HasPrefix(key, "_holdfast/lease/") || strings.HasPrefix(key, lockRoot) && !strings.HasSuffix(key, "/other")
		if old, existed := before[key]; existed && old == version && !isRecord {
			k.node.violate(OracleKeyspace, "left", "has left the key %q after %s", key, how)
		}
	}
	for _, guard := range k.guards {
		if _, held := after[guard]; !held {
			k.node.violate(OracleKeyspace, "lock", "has deleted the lock %q in %s", guard, how)
		}
	}
	if lease, err := k.store.GetLease(ctx, &storepb.GetLeaseRequest{Lease: k.lease}); err == nil && !lease.Found {
		k.node.violate(OracleKeyspace, "lease", "has ended the lease %s in %s", k.lease, how)
	}
	if size, isNumber := k.send("DBSIZE").(int64); isNumber && int(size) != len(after) && maps.Equal(after, k.versions(ctx)) {
		k.node.violate(OracleKeyspace, "count", "replied %d to DBSIZE, but there are %d keys", size, len(after))
	}
	k.node.cluster.run.Count("deletions of all keys", 1)
}
