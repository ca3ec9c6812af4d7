package inprocess

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// tour lets visitors execute all actions of some front ends in a healed cluster. Random visitors
// reach only a few of the combinations of an action and a missing permission in one run.
type tour struct {
	*permissions
	node *Node
	// frontEnds has etcd's API and half of the others, each of which costs a fifth of the CPU time
	// of a run.
	frontEnds []frontEnd
	// list has the grants by which the visitors choose their keys.
	list access.List
	// host may use all keys. It writes keys and holds locks for the other visitors.
	host *storeVisitor
	// withdrawn is closed when the nodes enforce a withdrawal. It is nil if none is planned.
	withdrawn chan struct{}
}

// The users of a tour. The tourist has a zone with each set of permissions, and the others have one
// set for all keys.
const tourist, reader, writer, tourHost = "tom", "rita", "walt", "una"

// outsider may use a keyspace whose name extends that of visitedKeyspace.
const outsider = "olga"

var tourGrants = []struct {
	name   string
	grants access.Permission
	prefix string
}{
	{tourist, access.Read, guardedZones[0]},
	{tourist, access.Read, lockRoot + guardedZones[0]},
	{tourist, access.Read, emptyRedisKey},
	{tourist, access.Write, guardedZones[1]},
	{tourist, access.Write, lockRoot + guardedZones[1]},
	{tourist, access.Write, guardedZones[2]},
	{tourist, access.Write, lockRoot + guardedZones[2]},
	{tourist, access.ReadWrite, tourist + "/"},
	{outsider, access.ReadWrite, parentOf(guardedKeys) + "-2/"},
	{reader, access.Read, ""},
	{writer, access.Write, ""},
	{tourHost, access.ReadWrite, ""},
}

func user(name string) access.Principal {
	return access.Principal{Name: access.Name{Role: access.User, Name: name}}
}

// tour runs a tour, if the cluster restricts its users.
func (p *permissions) tour(ctx context.Context) error {
	s := p.run.Stream("tour")
	nodes := slices.DeleteFunc(slices.Clone(p.run.Cluster.Nodes), func(n *Node) bool { return n.Server() == nil || n.Status().GetRefused() != "" })
	if p.admin.version == 0 || len(nodes) == 0 {
		return nil
	}
	t, withToken := &tour{permissions: p, node: plan.Pick(s, nodes...)}, user(tourist)
	for _, i := range p.run.Stream("tour/front ends").Perm(len(frontEnds))[:len(frontEnds)/2] {
		t.frontEnds = append(t.frontEnds, frontEnds[i])
	}
	t.frontEnds = append(t.frontEnds, connectEtcd)
	withToken.Secret = secure.NewToken(ClusterName)
	if err := t.change(ctx, append(tourChanges(0, true),
		access.Change{Action: access.AddToken, Role: access.User, Names: []string{tourist}, Secret: withToken.Secret},
		access.Change{Action: access.AddToken, Role: access.User, Names: []string{tourHost}, Secret: secure.NewToken(ClusterName)},
	)); err != nil {
		return err
	}
	p.locked(func() { t.list = p.line.Newest() })
	// The rest of the time is for the checks that follow.
	visiting, cancel := context.WithTimeout(ctx, p.run.RecoveryBound()/2)
	defer cancel()
	host := t.newVisitor(visiting, user(tourHost), "host")
	defer host.depart()
	var err error
	if t.host, err = newStoreVisitor(host); err != nil {
		return err
	}
	var wg sync.WaitGroup
	for i, connect := range t.frontEnds {
		who := plan.Pick(s, user(tourist), withToken, withToken)
		other := plan.Pick(s, user(reader), user(writer))
		wg.Go(func() { t.tryAll(visiting, who, connect, i) })
		wg.Go(func() { t.tryAll(visiting, other, connect, i) })
	}
	viewer, connect := access.Principal{Name: access.Name{Role: access.Viewer, Name: "vic"}}, plan.Pick(s, connectGRPC, connectStore)
	wg.Go(func() { t.tryAll(visiting, viewer, connect, 0) })
	wg.Go(func() { t.tryAll(visiting, user(outsider), connectEtcd, 0) })
	wg.Wait()
	for _, lost := range []access.Permission{access.Read, access.Write} {
		if err := t.withdrawDuring(ctx, visiting, lost); err != nil {
			return err
		}
	}
	return nil
}

// tourChanges returns the changes that make or remove the tourist's grants of one permission, or
// all of tourGrants if that is 0.
func tourChanges(only access.Permission, grant bool) (changes []access.Change) {
	for _, g := range tourGrants {
		c := access.Change{Role: access.User, Names: []string{g.name}, Need: access.Need{Key: g.prefix}}
		if grant {
			c.Need.Permission = g.grants
		}
		if only == 0 || g.name == tourist && g.grants == only {
			changes = append(changes, c)
		}
	}
	return changes
}

// change makes changes, and waits until the nodes enforce them.
func (t *tour) change(ctx context.Context, changes []access.Change) error {
	o := newOperator(t.run)
	defer o.close()
	for _, c := range changes {
		if t.admin.request(c) && !t.admin.send(ctx, o) {
			break
		}
	}
	return t.settle(ctx)
}

func (t *tour) newVisitor(ctx context.Context, who access.Principal, stream string) *visitor {
	v := &visitor{permissions: t.permissions, tour: t, random: t.run.Stream("tour/" + stream), who: who, node: t.node, arrived: func() {}}
	v.lasts, v.leave = context.WithCancel(ctx)
	return v
}

// perform executes an action that lacks the permission with the number flaw. It reports whether the
// action needs that many.
func (v *visitor) perform(a action, flaw int) bool {
	timeout := 2 * time.Second
	if v.tour.withdrawn != nil {
		timeout = v.run.RecoveryBound()
	}
	ctx, cancel := context.WithTimeout(v.lasts, timeout)
	defer cancel()
	v.flaw = flaw
	a.do(ctx)
	return v.flaw <= 0 && v.lasts.Err() == nil
}

// tryAll executes each action of a front end. The tourist executes it once without each permission
// that it needs, and once with all of them.
func (t *tour) tryAll(ctx context.Context, who access.Principal, connect frontEnd, number int) {
	v, neighbor := t.newVisitor(ctx, who, fmt.Sprint(who.Name, number)), t.newVisitor(ctx, user(tourHost), "neighbor")
	defer v.depart()
	defer neighbor.depart()
	isTourist := who.Name.Name == tourist
	actions, _ := connect(v) // a visitor that cannot connect has no actions
	var neighbors []action
	if isTourist {
		neighbors, _ = connect(neighbor)
	}
	for _, i := range v.random.Perm(len(actions)) {
		switch {
		case !actions[i].shares:
			for flaw := 1; v.perform(actions[i], flaw) && isTourist; flaw++ {
			}
		case neighbors != nil:
			neighbor.perform(neighbors[i], 0)
			v.perform(actions[i], 0)
		}
	}
	if v.lasts.Err() == nil && actions != nil {
		t.run.Count("front ends toured", 1)
	}
}

// withdrawDuring starts all actions that wait, and removes the tourist's grants of one permission
// while they do. Other visitors keep their connections, and repeat some calls afterwards.
func (t *tour) withdrawDuring(ctx, visiting context.Context, lost access.Permission) error {
	const repeated = 8
	t.withdrawn = make(chan struct{})
	var arriving, running sync.WaitGroup
	start := func(v *visitor, run func()) {
		arriving.Add(1)
		v.arrived = sync.OnceFunc(arriving.Done)
		running.Go(func() {
			defer v.depart()
			defer v.arrived()
			run()
		})
	}
	for i, connect := range t.frontEnds {
		for n, waiting := 0, 0; n <= waiting; n++ {
			v := t.newVisitor(visiting, user(tourist), fmt.Sprint(lost, i, n))
			actions, _ := connect(v)
			if waiting = len(waitingActions(actions)); n < waiting {
				start(v, func() { v.perform(waitingActions(actions)[n], 0) })
				continue
			}
			actions = slices.DeleteFunc(actions, func(a action) bool { return a.waits || a.shares })
			v.random.Shuffle(len(actions), func(i, j int) { actions[i], actions[j] = actions[j], actions[i] })
			start(v, func() {
				for range 2 {
					for _, a := range actions[:min(repeated, len(actions))] {
						v.perform(a, 0)
					}
					v.awaitWithdrawal(access.Need{})
				}
			})
		}
	}
	arriving.Wait()
	sleep.For(visiting, t.pause()) // their last requests arrive
	err := t.change(ctx, tourChanges(lost, false))
	close(t.withdrawn)
	running.Wait()
	if err != nil || lost == access.Write {
		return err
	}
	return t.change(ctx, tourChanges(lost, true))
}

// pause is about the time in which a write reaches a watch.
func (t *tour) pause() time.Duration {
	d := &t.run.Plan.Disk
	return 10*time.Millisecond + 2*(d.FsyncBase+d.FsyncJitter+d.ApplyJitter)
}

// awaitWithdrawal waits for the planned withdrawal, and reports whether it has taken a permission.
func (t *tour) awaitWithdrawal(v *visitor, need access.Need) (gone bool) {
	if t.withdrawn == nil {
		return false
	}
	v.arrived()
	<-t.withdrawn
	t.locked(func() { gone = !t.line.Since(t.line.Mark(), access.AnyNode).MayAllow(v.who, need) })
	if gone {
		t.run.Count("permissions withdrawn while a call relied on them", 1)
	}
	return gone && v.lasts.Err() == nil
}

// put lets the host write a key.
func (t *tour) put(ctx context.Context, key string) {
	// The context of another visitor would carry its token.
	own, cancel := context.WithCancel(t.host.lasts)
	defer context.AfterFunc(ctx, cancel)()
	defer cancel()
	_ = t.host.call("a put of the host", func(*guardedCall) error {
		return errorOf(t.host.store.Put(own, &storepb.PutRequest{Key: []byte(key), Value: guardedValue}))
	}, mayWrite(key))
}

// watch runs a watch until the host has written a key that it covers.
func (t *tour) watch(ctx context.Context, v *visitor, key string, follow func(context.Context)) {
	watching, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		defer stop()
		follow(watching)
	})
	sleep.For(watching, t.pause())
	v.awaitWithdrawal(mayRead(key))
	if watching.Err() == nil {
		if v.hostPut == nil {
			t.put(ctx, key)
		} else {
			_ = t.host.call("a put for a watch", func(*guardedCall) error { return v.hostPut(ctx, key) }, mayWrite(key))
		}
		sleep.For(watching, t.pause())
	}
	stop()
	wg.Wait()
}
