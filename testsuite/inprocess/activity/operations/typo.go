package operations

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// typo restarts a node of the healed cluster with another name for a keyspace (GATE-5).
type typo struct {
	*operated
	node *inprocess.Node
	// settings has the server.Keyspace with which a node replaces the name of operatedKeyspace.
	settings sync.Map
}

// typoKey exists in operatedKeyspace, and stands for a lock.
var typoKey = []byte("held")

// NewTypo restarts a node of a healed cluster with a mistyped keyspace.
func NewTypo(r *inprocess.Run) *inprocess.Activity {
	// A node that is being removed may stop serving at any time.
	if r.Plan.Has(plan.Retire) {
		return nil
	}
	t := &typo{operated: newOperated(r, "typo")}
	if t.operated == nil {
		return nil
	}
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *inprocess.Node, cfg *server.Config) {
		if setting, changed := t.settings.Load(n); changed {
			at := slices.IndexFunc(cfg.Etcd, func(k server.Keyspace) bool { return k.Name == operatedKeyspace })
			cfg.Etcd[at] = setting.(server.Keyspace)
		}
	})
	return t.finale(t.play)
}

// The states of a port.
const (
	portRefuses    = "refuses its clients"
	portHasKey     = "serves the keyspace"
	portHasAnother = "serves another keyspace"
)

type typoStep struct {
	name      string
	confirmed bool
	// forgets deletes the node's record of its keyspaces, so that it has to ask the cluster.
	forgets bool
	// unreachable has the nodes that are cut off for some time after the start.
	unreachable []uint64
	want        string
}

// mistype returns a wrong name. If possible, the node can use that keyspace without the returned
// nodes, but not the right one.
func (t *typo) mistype() (name string, unreachable []uint64) {
	right := t.votersOf(operatedKeyspace)
	for i := range 32 {
		name = fmt.Sprint("opreated-", i)
		wrong := t.votersOf(name)
		unreachable = slices.DeleteFunc(slices.Clone(right), func(id uint64) bool {
			return id == uint64(t.node.Number) || slices.Contains(wrong, id) && t.random.IntN(2) == 0
		})
		left := slices.DeleteFunc(slices.Clone(wrong), func(id uint64) bool { return slices.Contains(unreachable, id) })
		if 2*len(unreachable) >= len(right) && 2*len(left) > len(wrong) {
			return name, unreachable
		}
	}
	return name, nil
}

func (t *typo) draw() []typoStep {
	mistyped, unreachable := t.mistype()
	// The second start shows that a refused name has left no trace that would justify it.
	steps := []typoStep{
		{name: mistyped, forgets: t.random.IntN(2) == 0 || len(unreachable) > 0, unreachable: unreachable, want: portRefuses},
		{name: mistyped, forgets: t.random.IntN(3) == 0, want: portRefuses},
	}
	if t.random.IntN(2) == 0 {
		return append(steps, typoStep{name: operatedKeyspace, want: portHasKey})
	}
	return append(steps[:1],
		typoStep{name: mistyped, confirmed: true, want: portHasAnother},
		plan.Pick(t.random, typoStep{name: mistyped, want: portHasAnother}, typoStep{name: operatedKeyspace, want: portRefuses}),
		typoStep{name: operatedKeyspace, confirmed: true, want: portHasKey})
}

func (t *typo) play(ctx context.Context) error {
	n := t.anyNode()
	if n.IsDamaged() || n.Server() == nil {
		return nil
	}
	t.node = n
	if err := t.ports[n.Number-1:n.Number].Insist(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: typoKey}, &etcdpb.Empty{}); err != nil {
		return err
	}
	// The client needs the layout to tell the partitions of the names.
	if err := inprocess.Persist(ctx, func(ctx context.Context) error { return inprocess.ErrorOf(t.native.Layout(ctx)) }); err != nil {
		return err
	}
	for _, step := range t.draw() {
		t.run.Logf("RESTARTING %v with %+v", n, step)
		n.Stop()
		if step.forgets {
			_ = n.Disk.Mount().Remove(path.Join(inprocess.DataDir, datadir.KeyspacesFile)) // An earlier step may have deleted it.
		}
		t.settings.Store(n, server.Keyspace{Name: step.name, Address: n.KeyspaceAddress(operatedKeyspace), Confirmed: step.confirmed})
		if err := t.start(ctx, step); err != nil {
			return err
		}
		if err := inprocess.Persist(ctx, func(ctx context.Context) error { return t.check(ctx, step) }); err != nil {
			return fmt.Errorf("%v was started with %+v: %w", n, step, err)
		}
	}
	t.run.Count("mistyped keyspaces refused", 1)
	return nil
}

func (t *typo) start(ctx context.Context, step typoStep) error {
	if len(step.unreachable) == 0 {
		return t.node.Start()
	}
	t.run.Block(true, func(from, to *inprocess.Node) bool {
		return slices.Contains(step.unreachable, uint64(from.Number)) || slices.Contains(step.unreachable, uint64(to.Number))
	})
	defer t.run.Unblock()
	err := t.node.Start()
	// The node asks twice, and each time the request must time out.
	sleep.For(ctx, 25*time.Second)
	return err
}

// check returns an error until the port has shown its state.
func (t *typo) check(ctx context.Context, step typoStep) error {
	port := inprocess.DialEtcd(t.node.KeyspaceAddress(operatedKeyspace), t.run.Operator.Dial)
	defer port.Close()
	port.JSON = t.random.IntN(2) == 0
	resp := &etcdpb.RangeResponse{}
	got := portHasAnother
	switch err := port.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: typoKey}, resp); {
	case err != nil && strings.Contains(err.Error(), "--etcd-confirm"):
		got = portRefuses
	case err != nil:
		return err
	case len(resp.Kvs) > 0:
		got = portHasKey
	}
	if got != step.want {
		t.node.Violate(etcdapi.Oracle, "typo", "was started with %+v, but its port %s", step, got)
	}
	if got != portRefuses {
		return nil
	}
	next, err := port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: &etcdpb.WatchCreateRequest{Key: []byte("outage")}})
	if err == nil && next(&etcdpb.WatchResponse{}) == nil {
		t.node.Violate(etcdapi.Oracle, "typo", "refuses a range, but creates a watch")
	}
	_, code, _, err := inprocess.NewProber(t.run).Get(ctx, t.node, "/readyz")
	if code == http.StatusOK {
		t.node.Violate(etcdapi.Oracle, "typo", "refuses the clients of a keyspace, but is ready")
	}
	return err
}
