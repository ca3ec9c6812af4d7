package inprocess

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// lockKeys is the prefix that guardedLock requires.
const lockKeys = "lock/{" + guardedLock + "}/"

// visitor is a client that makes random calls over one connection, whatever its permissions are.
type visitor struct {
	*permissions
	random *rand.Rand
	who    access.Principal
	// machine has the certificate, or only the CA if the visitor has a secret.
	machine   *Client
	tokenFile string
	// node is the node that it calls, or nil if its client chooses the nodes.
	node *Node
	// connected is set for clients that may remember a rejected connection.
	connected *access.Mark
	// lasts ends when the visitor leaves, and background has its watches.
	lasts      context.Context
	leave      context.CancelFunc
	background sync.WaitGroup
	watching   bool
}

// frontEnd connects a visitor, and returns a function that makes one call. The connection must
// close when visitor.lasts ends.
type frontEnd func(*visitor) (call func(context.Context), err error)

var frontEnds = []frontEnd{connectGo, connectGRPC, connectRedis}

// visit lets a new visitor make some calls.
func (p *permissions) visit(ctx context.Context, s *rand.Rand, connect frontEnd, n *Node, calls int, pause time.Duration) {
	if n.Server() == nil {
		return
	}
	v := &visitor{permissions: p, random: s, node: n, who: access.Principal{Name: plan.Pick(s, visitorNames...)}}
	p.locked(func() {
		if len(p.secrets) > 0 && s.IntN(2) == 0 { // one of the newest secrets, which may be invalid by now
			v.who = plan.Pick(s, p.secrets[max(0, len(p.secrets)-3):]...)
		}
	})
	v.lasts, v.leave = context.WithCancel(ctx)
	defer v.background.Wait()
	defer v.leave()
	call, err := connect(v)
	for ; err == nil && calls > 0 && sleep.For(v.lasts, time.Duration(s.Int64N(int64(2*pause)+1))); calls-- {
		attempt, cancel := context.WithTimeout(v.lasts, 100*time.Millisecond+p.run.Plan.Settings.ElectionTimeout)
		call(attempt)
		cancel()
		p.locked(func() {
			if !p.line.Newest().Allows(v.who, access.Need{}) { // the calls of a client without access are all alike
				calls -= 3
			}
		})
	}
}

func (v *visitor) hasPassword() bool { return passwordHashes[v.who.Secret] != nil }

// install puts the visitor's credentials on a machine.
func (v *visitor) install() error {
	c := v.run.Cluster
	v.machine = &Client{Net: v.run.Operator.Net, cluster: c}
	var err error
	if v.who.Secret == "" {
		v.machine.TLSDir = c.PKI.Dir(secure.Role(v.who.Role), v.who.Name.Name)
	} else {
		token := v.who.Secret
		if v.hasPassword() { // the file is only needed to load a directory without a certificate
			token = secure.NewToken(c.Name)
		}
		v.machine.TLSDir = v.run.TempDir()
		v.tokenFile = filepath.Join(v.machine.TLSDir, "token")
		err = errors.Join(os.WriteFile(filepath.Join(v.machine.TLSDir, secure.CAFile), c.PKI.CA.Certificate, 0o600),
			os.WriteFile(v.tokenFile, []byte(token+"\n"), 0o600))
	}
	v.machine.secure = sync.OnceValues(func() (*dial.Secure, error) {
		credentials, err := secure.LoadClient(v.machine.TLSDir, v.tokenFile)
		return &dial.Secure{Credentials: credentials}, err
	})
	return err
}

// closeOnLeaving closes a connection when the visitor leaves.
func (v *visitor) closeOnLeaving(closeIt func() error) {
	v.background.Go(func() {
		<-v.lasts.Done()
		_ = closeIt() // nothing that was sent still matters
	})
}

// begin records the beginning of a call. The call is the only one that may write the keys for which
// it needs the permission to write.
func (v *visitor) begin(what string, needs ...access.Need) *guardedCall {
	c := &guardedCall{what: what, who: v.who, needs: needs, connected: v.connected}
	if v.node != nil {
		c.node = v.node.Number
	}
	v.locked(func() {
		c.began = v.line.Mark()
		for _, n := range needs {
			if n.Permission&access.Write != 0 {
				v.writes[n.Key] = c
			}
		}
	})
	return c
}

// newKey returns a key that no call has used, and oldKey returns a key that may exist.
func (v *visitor) newKey() string { return guardedKey(v.keys.Add(1)) }
func (v *visitor) oldKey() string { return guardedKey(v.random.Int64N(v.keys.Load() + 1)) }

func guardedKey(n int64) string {
	return fmt.Sprint(guardedZones[uint64(n)*0x9e3779b97f4a7c15>>32%uint64(len(guardedZones))], n)
}

func (v *visitor) prefix() string {
	return plan.Pick(v.random, append([]string{guardedKeys, guardedKeys + "a"}, guardedZones...)...)
}

// leaves reports whether the plan has the default for a limit. A small limit leaves only room for
// the plan's own clients.
func (v *visitor) leaves(name limit.Name) bool { return v.run.Plan.Limits[name] == 0 }

// watch starts the visitor's only watch.
func (v *visitor) watch(what string, run func(c *guardedCall, keys [][]byte, prefix []byte)) {
	if v.watching || !v.leaves(limit.Watches) {
		return
	}
	v.watching = true
	var keys [][]byte
	prefix := v.prefix()
	needs := []access.Need{mayRead(prefix)}
	if v.random.IntN(3) == 0 { // a key that will soon be written, and an old key
		needs, prefix = []access.Need{mayRead(guardedKey(v.keys.Load() + 5)), mayRead(v.oldKey())}, ""
		keys = [][]byte{[]byte(needs[0].Key), []byte(needs[1].Key)}
	}
	c := v.begin(what, needs...)
	c.isWatch = true
	v.background.Go(func() { run(c, keys, []byte(prefix)) })
	if v.awaitWithdrawal(needs[0]) { // other visitors write keys meanwhile
		sleep.For(v.lasts, v.run.Plan.HealAt/20)
	}
}

func mayRead(key string) access.Need   { return access.Need{Permission: access.Read, Key: key} }
func mayWrite(key string) access.Need  { return access.Need{Permission: access.Write, Key: key} }
func mayUpdate(key string) access.Need { return access.Need{Permission: access.ReadWrite, Key: key} }

// goVisitor calls through the Go client.
type goVisitor struct {
	*visitor
	client *client.Client
}

func connectGo(v *visitor) (func(context.Context), error) {
	if v.node = nil; v.hasPassword() {
		v.who.Secret = ""
	}
	v.locked(func() { v.connected = new(v.line.Mark()) })
	if err := v.install(); err != nil {
		return nil, err
	}
	c, err := dialUnlimited(v.lasts, v.machine, v.tokenFile)
	if err != nil {
		return nil, err
	}
	v.closeOnLeaving(c.Close)
	g := &goVisitor{v, c}
	return func(ctx context.Context) { plan.Pick(v.random, g.single, g.single, g.several, g.several, g.other)(ctx) }, nil
}

func goAdmission(err error) admission {
	switch {
	case err == nil:
		return admitted
	case !errors.Is(err, client.ErrAccessDenied):
		return undetermined
	case errors.Is(err, client.ErrOutcomeUnknown):
		return deniedRetry
	}
	return denied
}

// item draws an operation on one key.
func (g *goVisitor) item() (client.Item, access.Need) {
	value := []byte("1")
	kinds := []struct {
		item client.Item
		need func(string) access.Need
	}{
		{client.Item{Kind: client.KindGet}, mayRead},
		{client.Item{Kind: client.KindGet, ReadTTL: true}, mayRead},
		{client.Item{Kind: client.KindPut, Value: value}, mayWrite},
		{client.Item{Kind: client.KindPut, Value: value, TTL: time.Hour}, mayWrite},
		{client.Item{Kind: client.KindDelete}, mayWrite},
		{client.Item{Kind: client.KindPutIfAbsent, Value: value}, mayUpdate},
		{client.Item{Kind: client.KindCASValue, Value: value, ExpectValue: value}, mayUpdate},
		{client.Item{Kind: client.KindCASVersion, Value: value, ExpectVersion: 1}, mayUpdate},
		{client.Item{Kind: client.KindIncrement, Delta: 1}, mayUpdate},
		{client.Item{Kind: client.KindExpire, TTL: time.Hour}, mayUpdate},
	}
	k, key := plan.Pick(g.random, kinds...), g.newKey()
	k.item.Key = []byte(key)
	return k.item, k.need(key)
}

func (g *goVisitor) single(ctx context.Context) {
	it, need := g.item()
	op := client.Op{
		Kind: it.Kind, Key: it.Key, Value: it.Value, ExpectValue: it.ExpectValue, ExpectVersion: it.ExpectVersion, Delta: it.Delta, TTL: it.TTL, ReadTTL: it.ReadTTL,
	}
	c := g.begin(fmt.Sprint("Client.Do of kind ", it.Kind), need)
	_, err := g.client.Do(ctx, op)
	g.judge(c, goAdmission(err))
}

func (g *goVisitor) several(ctx context.Context) {
	var c *guardedCall
	var err error
	old, key := g.oldKey(), g.newKey()
	switch g.random.IntN(5) {
	case 0:
		first, firstNeed := g.item()
		second, secondNeed := g.item()
		c = g.begin("Client.Batch", firstNeed, secondNeed)
		_, err = g.client.Batch(ctx, []client.Item{first, second})
	case 1:
		c = g.begin("Client.Batch with a condition on another key", mayWrite(key), mayRead(old+"-"))
		_, err = g.client.Batch(ctx, []client.Item{
			{Kind: client.KindPut, Key: []byte(key), Value: []byte("1")}, {Kind: client.KindRequireAbsent, Key: []byte(old + "-")},
		})
	case 2:
		c = g.begin("Client.Txn", mayRead(old), mayWrite(key))
		err = g.client.Txn(ctx, func(tx *client.Tx) error {
			_, err := tx.Get([]byte(old))
			tx.Put([]byte(key), []byte("1"))
			return err
		})
	case 3:
		c = g.begin("a stale or follower Client.Get", mayRead(old))
		_, err = g.client.Get(ctx, []byte(old), plan.Pick(g.random, client.WithStale(), client.WithFollower()))
	default:
		prefix := g.prefix()
		c = g.begin("Client.ScanPage", mayRead(prefix))
		var page client.Page
		page, err = g.client.ScanPage(ctx, []byte(prefix), nil, 10)
		for _, pair := range page.Pairs {
			g.received(c, pair.Key)
		}
	}
	g.judge(c, goAdmission(err))
}

func (g *goVisitor) other(ctx context.Context) {
	switch n := g.random.IntN(6); {
	case n == 0 && g.leaves(limit.ClusterSnapshots):
		c := g.begin("Client.Snapshot", mayRead(""))
		snapshot, err := g.client.Snapshot(ctx)
		if g.judge(c, goAdmission(err)); err == nil {
			_ = snapshot.Close() // the nodes drop it after a while anyway
		}
	case n == 1 && g.leaves(limit.Leases):
		c := g.begin("Client.TryLock", mayUpdate(lockKeys))
		lock, err := g.client.TryLock(ctx, guardedLock, client.LockOptions{TTL: 2 * time.Second})
		if g.judge(c, goAdmission(err)); err == nil {
			_ = lock.Unlock(ctx) // the lock expires otherwise
		}
	case n == 2 && g.leaves(limit.Leases):
		if lease, err := g.client.Lease(2 * time.Second); err == nil {
			key := g.newKey()
			c := g.begin("Lease.Put", mayUpdate(key))
			_, err := lease.Put(ctx, []byte(key), []byte("1"))
			g.judge(c, goAdmission(err))
			_ = lease.Close(ctx) // the lease expires otherwise
		}
	default:
		g.watch("Client.Watch", func(c *guardedCall, keys [][]byte, prefix []byte) {
			for changes, err := range g.client.Watch(g.lasts, client.WatchSpec{Keys: keys, Prefix: prefix}) {
				if err != nil {
					g.judge(c, goAdmission(err))
					return
				}
				for _, e := range changes.Events {
					if len(e.Key) > 0 {
						g.received(c, e.Key)
					}
				}
			}
		})
	}
}
