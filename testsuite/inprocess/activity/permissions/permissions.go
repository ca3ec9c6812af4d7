package permissions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/operations"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Oracle requires that each call is allowed or denied as package access predicts, and
// that a denied write is never visible.
const Oracle = "permissions"

const (
	// guardedKeys begins the keys that visitors write. Grants name the keys of visitedKeyspace with
	// the same prefix, so each grant applies to all front ends.
	guardedKeys = "etcd/" + visitedKeyspace + "/"
	// callsPerVisitor is about how many calls a visitor and its successors make until healing.
	callsPerVisitor = 45
)

// visitedKeyspace is the keyspace of the visitors.
const visitedKeyspace = "visited"

// guardedZones are the prefixes of those keys. They nest, and one extends another without a slash.
var guardedZones = []string{guardedKeys + "a/", guardedKeys + "a/x/", guardedKeys + "ab", guardedKeys + "b/"}

// permissions lets visitors call a secure cluster while an administrator changes their permissions.
// An unsharded cluster has no list of users, so only the roles are tested there.
type permissions struct {
	run           *inprocess.Run
	admin         *administrator
	keyspaceUsers *keyspaceUsers
	// keyspace has the operator's clients of visitedKeyspace.
	keyspace inprocess.EtcdEndpoints
	// removals is set if the plan removes nodes. A removed node never gets the newest list.
	removals bool
	// keys numbers the keys, and passwordLogins counts down the logins that may still be tried.
	keys, passwordLogins atomic.Int64

	mu   sync.Mutex
	line *access.Timeline
	// writes has the only call that tried to write each key.
	writes map[string]*guardedCall
	// secrets has all tokens and passwords that were issued.
	secrets []access.Principal
	// left has the last thing of each kind that a visitor has created, such as a session.
	left map[string]leftBehind
	// reliance is what the administrator is asked to withdraw next, or nil.
	reliance *reliance
}

// guardedCall is one call of a visitor.
type guardedCall struct {
	what  string
	who   access.Principal
	node  int
	needs []access.Need
	// mayNeed has the permissions for whose lack the call may be denied, but need not be.
	mayNeed []access.Need
	began   access.Mark
	// connected is when the client was created, if it may remember that it was locked out.
	connected *access.Mark
	denied    bool
	// isWatch is set for a call whose permissions are checked again for each change.
	isWatch bool
}

func (c *guardedCall) String() string {
	credential, node := "certificate", "any node"
	if c.who.Secret != "" {
		credential = fmt.Sprintf("secret %q", c.who.Secret)
	}
	if c.node != access.AnyNode {
		node = fmt.Sprintf("node %d", c.node)
	}
	return fmt.Sprintf("%s by %v with %s on %s, which needs %v,", c.what, c.who.Name, credential, node, c.needs)
}

// admission is what the response to a call says about permissions.
type admission int

const (
	// undetermined is any failure other than a denial.
	undetermined admission = iota
	admitted
	denied
	// deniedRetry is a denial of a write whose earlier attempt may have been applied.
	deniedRetry
)

// New is part of every secure run.
func New(r *inprocess.Run) *inprocess.Activity {
	if r.Cluster.PKI == nil {
		return nil
	}
	p := &permissions{
		run: r, line: access.NewTimeline(len(r.Cluster.Nodes)), removals: r.Plan.Has(plan.Retire),
		writes: map[string]*guardedCall{}, left: map[string]leftBehind{},
	}
	p.admin = newAdministrator(p)
	p.passwordLogins.Store(maxPasswordLogins)
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *inprocess.Node, _ *server.Config) {
		p.locked(func() { p.line.Started(n.Number) })
	})
	r.Cluster.ServeKeyspace(visitedKeyspace)
	p.keyspaceUsers = newKeyspaceUsers(p)
	p.keyspace = r.DialKeyspace(visitedKeyspace)
	return &inprocess.Activity{Attack: p.attack, Finish: p.finish, Finale: p.restart, Monitor: func(ctx context.Context) {
		<-ctx.Done()
		p.keyspace.Close()
	}}
}

func (p *permissions) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *permissions) violate(aspect, format string, args ...any) {
	p.run.Report(verdict.Violationf(Oracle, aspect, format, args...))
}

func (p *permissions) attack(ctx context.Context) {
	var wg sync.WaitGroup
	pause := p.run.Plan.HealAt / callsPerVisitor
	if p.run.Plan.Sharded() {
		wg.Go(func() { p.admin.work(ctx, 3*pause) })
	} else {
		pause *= 4
	}
	for i, connect := range slices.Concat(frontEnds, frontEnds, []frontEnd{connectEtcd}) {
		wg.Go(func() {
			for s := p.run.Stream(fmt.Sprint("visitor/", i)); sleep.For(ctx, pause); {
				p.visit(ctx, s, connect, plan.Pick(s, p.run.Cluster.Nodes...), 5+s.IntN(25), pause)
			}
		})
	}
	wg.Go(func() {
		for s := p.run.Stream("tenants"); sleep.For(ctx, 5*pause); {
			p.keyspaceUsers.visit(ctx, s)
		}
	})
	for sleep.For(ctx, p.run.Plan.HealAt/callsPerVisitor) && p.run.Plan.Sharded() {
		p.observe()
	}
	wg.Wait()
}

// observe records which list each node has, and returns the members that lack the newest list.
func (p *permissions) observe() (lagging []*inprocess.Node) {
	for _, n := range p.run.Cluster.Nodes {
		var starts int
		p.locked(func() { starts = p.line.Starts(n.Number) })
		stopped, st := n.Process() == nil, n.Status()
		p.locked(func() {
			switch {
			case starts != p.line.Starts(n.Number):
			case stopped:
				p.line.Stopped(n.Number)
			case st != nil && !p.line.Reported(n.Number, st.TableVersion) && st.Refused == "":
				lagging = append(lagging, n)
			}
		})
	}
	return lagging
}

// confirmedSince returns the lists under which a node may have written or delivered a change. Nodes
// only confirm their lists at the newest feature level. The caller holds mu.
func (p *permissions) confirmedSince(m access.Mark, node int) access.Possible {
	if p.run.Plan.Upgrade != nil {
		return p.line.Since(m, node)
	}
	return p.line.ConfirmedSince(m, node)
}

// judge checks the response to a call.
func (p *permissions) judge(c *guardedCall, got admission) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lists := p.line.Since(c.began, c.node)
	mayAllow, mayDeny := lists.MayAllow(c.who, c.needs...), lists.MayDeny(c.who, slices.Concat(c.needs, c.mayNeed)...)
	if slices.ContainsFunc(c.needs, func(n access.Need) bool { return n.Permission&access.Write != 0 && !n.Any }) {
		mayAllow = p.confirmedSince(c.began, c.node).MayAllow(c.who, c.needs...)
	}
	lockedOut := c.connected != nil && p.line.Since(*c.connected, c.node).MayDeny(c.who, access.Need{})
	c.denied = got == denied
	switch {
	case got == undetermined:
	case got == admitted && !mayAllow:
		p.violate("allowed", "%v was allowed; the possible lists are %v", c, lists.Of(c.who))
	case got != admitted && !mayDeny && !lockedOut:
		p.violate("denied", "%v was denied; the possible lists are %v", c, lists.Of(c.who))
	case mayAllow && mayDeny:
		p.run.Count("calls while permissions changed", 1)
	case got == admitted:
		p.run.Count("calls rightly allowed", 1)
	default:
		p.run.Count("calls rightly denied", 1)
	}
}

// received checks that the client of a scan or a watch may read a key. A watch cannot have sent the
// key before it was written, however long ago it began. A scan is authorized only when it arrives,
// and may then wait for a leader while the permission is withdrawn and the key is written.
func (p *permissions) received(c *guardedCall, key []byte) {
	if len(key) == 0 { // an event that concerns a whole watch
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	need := access.Need{Permission: access.Read, Key: string(key)}
	w := p.writes[need.Key]
	if !p.line.Since(c.began, c.node).MayAllow(c.who, need) || c.isWatch && w != nil && !p.confirmedSince(w.began, c.node).MayAllow(c.who, need) {
		p.violate("leak", "%v returned the key %q, which the client may not read", c, key)
	}
	p.run.Count("keys checked for read permission", 1)
}

// finish waits until the newest list is in effect everywhere, and looks for denied writes.
func (p *permissions) finish(ctx context.Context) error {
	if p.run.Plan.Has(plan.HangDisk) {
		return nil
	}
	if p.run.Plan.Upgrade == nil || p.admin.version > 0 { // the feature level may be too low otherwise
		if err := p.settle(ctx); err != nil {
			return err
		}
		if err := p.keyspaceUsers.finish(ctx); err != nil {
			return err
		}
	}
	s := p.run.Stream("visitor/healed")
	for _, n := range p.run.Cluster.Nodes {
		p.visit(ctx, s, plan.Pick(s, frontEnds...), n, 6, 0)
	}
	pairs, err := p.run.Operator.ScanAll(ctx, guardedKeys)
	if err != nil {
		return err
	}
	keys, err := p.visitedEtcdKeys(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, key := range slices.AppendSeq(keys, maps.Keys(pairs)) {
		if w := p.writes[key]; w != nil && (w.denied || !p.confirmedSince(w.began, w.node).MayAllow(w.who, w.needs...)) {
			p.violate("visible", "%v was denied or had to be, but it has written the key %q", w, key)
		}
	}
	return err
}

// settle waits until all members enforce the newest list.
func (p *permissions) settle(ctx context.Context) error {
	if !p.admin.complete(ctx) {
		return errors.New("the last change of permissions was not confirmed")
	}
	for lagging := p.observe(); len(lagging) > 0 && !p.removals; lagging = p.observe() {
		if !sleep.For(ctx, p.run.Plan.Settings.ElectionTimeout) {
			return fmt.Errorf("%v lacks the newest list of users", lagging[0])
		}
	}
	return nil
}

// restart cuts the power of all nodes, and checks that a node which starts alone has its list.
func (p *permissions) restart(ctx context.Context) error {
	r, s := p.run, p.run.Stream("permissions/restart")
	n := plan.Pick(s, r.Cluster.Nodes...)
	before := n.Status()
	if p.admin.version == 0 || before.GetTableVersion() < p.admin.version || n.IsDamaged() || r.Plan.Has(plan.HangDisk) || operations.LosesMajority(r) {
		return nil
	}
	// The node stores the list in the background, which takes a few syncs.
	d := &r.Plan.Disk
	sleep.For(ctx, time.Second+20*(d.FsyncBase+d.FsyncJitter+d.ApplyJitter)+3*d.StallMax)
	var running []*inprocess.Node
	for _, other := range r.Cluster.Nodes {
		if other.PowerLoss() && other != n {
			running = append(running, other)
		}
	}
	if n.Start() != nil {
		return nil // Start has reported it
	}
	if st := n.Status(); st != nil && st.TableVersion < p.admin.version {
		p.violate("forgotten", "%v had the users of table %d, but has table %d after a restart", n, p.admin.version, st.TableVersion)
	}
	p.observe()
	p.visit(ctx, s, connectGRPC, n, 8, 0)
	r.Count("lists of users checked after a restart", 1)
	for _, other := range running {
		_ = other.Start() // Start reports an error that no fault explains
	}
	return nil
}
