package operations

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/recovery"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

// recovered is the cluster that a recovery has made.
type recovered struct {
	*inprocess.Cluster
	old         *lostMajority
	recipe      *recovery.Plan
	inspections []recovery.Inspection
	// survivors run on their old machines, and newcomer is a new machine.
	survivors []*inprocess.Node
	newcomer  *inprocess.Node
	operator  *inprocess.Client
	client    *client.Client
	kv        kvpb.KVClient
	admin     kvpb.ClusterClient
	store     storepb.StoreClient
}

func newRecovered(l *lostMajority, p *recovery.Plan, inspections []recovery.Inspection) *recovered {
	grown := *l.run.Plan
	grown.Spares++
	c := &recovered{Cluster: l.run.NewCluster(p.Cluster, &grown), old: l, recipe: p, inspections: inspections}
	c.newcomer = c.Nodes[len(c.Nodes)-1]
	for i, old := range l.run.Cluster.Nodes {
		c.Nodes[i].IP = old.IP // the nodes start with their old --peers
	}
	for _, x := range p.Nodes {
		n := c.Node(int(x.ID))
		n.TakeDisk(l.run.Cluster.Node(n.Number))
		c.survivors = append(c.survivors, n)
	}
	c.Configure = append(c.Configure, func(n *inprocess.Node, cfg *server.Config) {
		cfg.Dir = recoveredDir
		if n == c.newcomer {
			clear(cfg.Members)
			for _, member := range append(slices.Clone(c.survivors), n) {
				cfg.Members[env.NodeID(member.Number)] = member.Address()
			}
		}
	})
	for _, name := range l.run.Cluster.KeyspaceNames {
		c.ServeKeyspace(name)
	}
	c.operator = c.NewClient(secure.Operator, "operator")
	return c
}

// check starts the cluster and checks it. An error means that it does not serve.
func (c *recovered) check(ctx context.Context) error {
	cfg := c.operator.Config()
	cfg.Endpoints = nil
	for _, n := range c.survivors {
		if err := n.Start(); err != nil {
			return err
		}
		cfg.Endpoints = append(cfg.Endpoints, n.Address())
	}
	conn, err := c.operator.DialGRPC(c.survivors[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	c.kv, c.admin, c.store = kvpb.NewKVClient(conn), kvpb.NewClusterClient(conn), storepb.NewStoreClient(conn)
	if c.client, err = client.Dial(ctx, cfg); err != nil {
		return err
	}
	defer c.client.Close()
	c.checkUsers(ctx)
	steps := []func(context.Context) error{c.checkOldClient, c.checkHeldLocks, c.checkKeys, c.checkVersions, c.checkSessions, c.checkLock, c.checkKeyspace}
	for _, step := range []func(context.Context) error{c.checkRaises, c.grow} {
		if c.old.random.IntN(2) == 0 {
			steps = append(steps, step)
		}
	}
	for _, step := range steps {
		if err := inprocess.Persist(ctx, step); err != nil {
			return err
		}
	}
	return nil
}

// checkUsers requires that the users are those in the newest complete table of a survivor.
func (c *recovered) checkUsers(ctx context.Context) {
	var newest placement.State
	for _, x := range c.inspections {
		if t, err := placement.DecodeTable(x.Table); err == nil && t.Version > newest.Version && !t.Users.Withheld() {
			newest = t
		}
	}
	resp, err := c.admin.Access(ctx, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT})
	if err != nil || resp.Code != kvpb.Code_OK || c.PKI == nil {
		return
	}
	if !bytes.Equal(resp.List, users.Append(nil, newest.Users.Export())) {
		c.old.violate("users", "the users are %v, but the survivors knew %+v", resp.Users, newest.Users)
	}
	c.Run.Count("lists of users compared after a recovery", 1)
}

// checkOldClient requires that a client of the old cluster cannot use the new one. At the first
// feature level, clusters have no ID that it could compare.
func (c *recovered) checkOldClient(run context.Context) error {
	if c.Plan.Upgrade != nil {
		return nil
	}
	if _, err := c.client.Get(run, []byte(doomedKeys)); err != nil {
		return fmt.Errorf("the first read: %w", err)
	}
	if c.old.confirmed.Load() == 0 { // the client may not be bound to the old cluster
		return nil
	}
	// The client first has to notice that its connections are dead.
	ctx, cancel := context.WithTimeout(run, 2*time.Second+time.Duration(len(c.Nodes))*c.Plan.Settings.AttemptTimeout)
	defer cancel()
	read := make(chan error)
	go func() {
		_, err := c.old.client.Get(ctx, []byte(doomedKeys))
		read <- err
	}()
	// checkKeys rejects this key, in case the write is applied without a response.
	_, err := c.old.client.Put(ctx, []byte(doomedKeys+"old-client"), nil, client.WithoutSession())
	if readErr := <-read; readErr == nil || err == nil {
		c.old.violate("old-client", "a client of the old cluster uses the new cluster: a read returns %v, and a write returns %v", readErr, err)
	}
	c.Run.Count("old clients rejected", 1)
	return nil
}

// mustSurvive reports whether a write is among those that the recovery may not lose.
func (c *recovered) mustSurvive(w *doomedWrite) bool {
	// An earlier attempt of a transaction would lock the keys against the attempt that committed.
	if w.version == 0 || w.inTxn && len(c.Plan.Limits) > 0 && c.mayApplyEarlier(w) {
		return false
	}
	g := &c.recipe.Groups[w.group-1]
	return g.Complete || w.index <= max(g.Commit, c.old.committed[w.group])
}

// mayApplyEarlier reports whether the recovery may have applied an attempt of a write that the old
// cluster rejected. It replays the log with the default limits, whereas plans draw smaller ones.
func (c *recovered) mayApplyEarlier(w *doomedWrite) bool {
	for _, x := range c.inspections {
		for _, r := range x.Replicas {
			if r.Group == w.group && x.Node == c.recipe.Groups[w.group-1].Node && r.Applied >= w.index {
				return false
			}
		}
	}
	return len(c.Plan.Limits) > 0 || c.Plan.Settings.SessionWindow < machine.DefaultLimits().SessionWindow
}

// checkKeys compares the keys with the writes to the old cluster.
func (c *recovered) checkKeys(ctx context.Context) error {
	found := map[string]uint64{}
	for pair, err := range c.client.Scan(ctx, []byte(doomedKeys)) {
		if err != nil {
			return fmt.Errorf("scanning: %w", err)
		}
		key := string(pair.Key)
		if w := c.old.writes[key]; w == nil || w.impossible || string(pair.Value) != key {
			c.old.violate("invented", "key %q has the value %q, which the old cluster cannot have written", key, pair.Value)
		}
		found[key] = pair.Version
	}
	for key, w := range c.old.writes {
		switch {
		case c.mustSurvive(w) && found[key] == 0:
			c.old.violate("lost", "key %q is lost, although the survivors had entry %d of partition %d", key, w.index, w.group)
		case c.mustSurvive(w) && found[key] != w.version && (found[key] > w.version || !c.mayApplyEarlier(w)):
			c.old.violate("version-changed", "key %q had version %d, and now has version %d", key, w.version, found[key])
		case c.mustSurvive(w):
			c.Run.Count("writes that had to survive a recovery", 1)
		case w.version != 0 && found[key] == 0:
			c.Run.Count("acknowledged writes lost in a recovery", 1)
		}
	}
	return nil
}

// checkSessions requires that no new session has the ID of a lost one. The owner of the lost
// session would get the results of another client.
func (c *recovered) checkSessions(ctx context.Context) error {
	if len(c.old.sessions) == 0 {
		return nil
	}
	for _, id := range openSessions(ctx, c.kv) {
		if slices.Contains(c.old.sessions, id) {
			c.old.violate("session-reused", "the old and the new cluster have both opened a session with the ID %d", id)
		}
		c.Run.Count("sessions compared after a recovery", 1)
	}
	return nil
}

// checkVersions writes the newest key of each partition again, which must get a higher version. It
// also writes some keys that a lost transaction may have locked.
func (c *recovered) checkVersions(ctx context.Context) error {
	newest := map[uint64]string{}
	var unconfirmed []string
	for _, key := range slices.Sorted(maps.Keys(c.old.writes)) {
		if w := c.old.writes[key]; w.version == 0 && !w.impossible {
			unconfirmed = append(unconfirmed, key)
		} else if other := c.old.writes[newest[w.group]]; w.version != 0 && (other == nil || other.version < w.version) {
			newest[w.group] = key
		}
	}
	for _, key := range slices.Concat(slices.Sorted(maps.Values(newest)), unconfirmed[max(0, len(unconfirmed)-4):]) {
		res, err := c.client.Put(ctx, []byte(key), []byte(key))
		if err != nil {
			return fmt.Errorf("writing %s: %w", key, err)
		}
		w := c.old.writes[key]
		if res.Version <= w.version {
			c.old.violate("version-reused", "key %q had version %d in the old cluster, and gets version %d in the new one", key, w.version, res.Version)
		}
		if w.version != 0 {
			w.version = res.Version
		}
	}
	return nil
}

// checkLock requires that the lock becomes free, and that its fencing token has grown.
func (c *recovered) checkLock(ctx context.Context) error {
	if c.old.token == 0 {
		return nil
	}
	lock, err := c.client.Lock(ctx, doomedLock, doomedLockOptions)
	if err != nil {
		return fmt.Errorf("locking: %w", err)
	}
	if lock.Token() <= c.old.token {
		c.old.violate("fencing-token", "the old cluster has given out the token %d, and the new cluster gives out %d", c.old.token, lock.Token())
	}
	_ = lock.Unlock(ctx) // nobody waits for it
	return nil
}

// do sends a request that must succeed.
func (c *recovered) do(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	resp, err := c.kv.Do(ctx, req)
	if err == nil && resp.Code != kvpb.Code_OK {
		err = fmt.Errorf("%v: %v: %s", req.Kind, resp.Code, resp.Message)
	}
	return resp, err
}

// checkRaises raises the versions many times, as further recoveries and imports would. Writes must
// get versions above each floor, and the retry of an early write must get its first result.
func (c *recovered) checkRaises(ctx context.Context) error {
	const raises, step = 40, 1000
	put := func() *kvpb.Request {
		return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("raised")}}}
	}
	plain, err := c.do(ctx, put())
	if err != nil {
		return err
	}
	session, err := c.do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: plain.Partition})
	if err != nil {
		return err
	}
	early := put()
	early.Partition, early.Session, early.Seq = plain.Partition, session.Session, 1
	first, err := c.do(ctx, early)
	if err != nil {
		return err
	}
	floor := first.Results[0].Version
	for range raises {
		floor += step
		if resp, err := c.do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_RAISE_VERSIONS, Partition: plain.Partition, VersionFloor: floor}); err != nil {
			c.Run.Logf("versions are not raised any further: %v", resp) // a partition keeps a limited number of floors
			return nil
		}
	}
	if retry, err := c.do(ctx, early); err == nil && retry.Results[0].Version != first.Results[0].Version {
		c.old.violate("retry", "a write got version %d, and its retry after %d raises of the versions gets %d",
			first.Results[0].Version, raises, retry.Results[0].Version)
	}
	c.Run.Count("retries after many raises of the versions", 1)
	last, err := c.do(ctx, put())
	if err == nil && last.Results[0].Version <= floor {
		c.old.violate("version-reused", "a write gets version %d after the versions were raised above %d", last.Results[0].Version, floor)
	}
	return err
}

// grow adds a node while a lost node comes back, which must stay out. It returns an error until the
// new node is a member.
func (c *recovered) grow(ctx context.Context) error {
	i := slices.IndexFunc(c.Nodes[:c.Plan.Nodes], func(n *inprocess.Node) bool { return !slices.Contains(c.survivors, n) })
	if i < 0 {
		return nil
	}
	lost := c.Run.Cluster.Nodes[i]
	if err := errors.Join(c.newcomer.Start(), lost.Start()); err != nil {
		return err
	}
	if err := c.admit(ctx); err != nil {
		return err
	}
	for _, g := range lost.Status().GetGroups() {
		if slices.ContainsFunc(c.survivors, func(n *inprocess.Node) bool { return uint64(n.Number) == g.LeaderNode }) {
			c.old.violate("old-node", "%v of the old cluster follows node %d of the new cluster in group %d", lost, g.LeaderNode, g.Group)
		}
	}
	c.Run.Count("recovered clusters grown", 1)
	return c.checkKeys(ctx)
}

// admit returns an error unless the newcomer has joined, and is a voter if a group needs one.
func (c *recovered) admit(ctx context.Context) error {
	st := c.newcomer.Status()
	if st == nil {
		return errors.New("the new node does not respond")
	}
	if !c.Plan.Sharded() {
		resp, err := c.admin.ChangeMembers(ctx, &kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Add{
			Add: &kvpb.AddMember{Node: st.Node, Address: c.newcomer.Address(), Store: st.Store},
		}})
		if err == nil && !resp.Done {
			err = fmt.Errorf("the new node is not added: %v", resp)
		}
		return err
	}
	votes := slices.ContainsFunc(st.Groups, func(g *kvpb.GroupStatus) bool { return slices.Contains(g.Voters, st.Node) })
	if st.TableVersion == 0 || !votes && c.Plan.LeastReplicas() > len(c.survivors) {
		return errors.New("the new node has no replica")
	}
	return nil
}
