package dialogs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/embedded"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/clidialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// dialogPrefix begins all keys of the dialogs.
const dialogPrefix = "k/"

// dialogKeyspaces are the keyspaces of the dialogs. The first one gets most calls. One name
// extends the other, and both have the same keys, so that a node which confuses them gives wrong
// responses.
var dialogKeyspaces = []string{"chaos", "chaos-2"}

// site is a calm cluster with its dialogs.
type site struct {
	*inprocess.Cluster
	*clidialog.Site
	session  *dialog.Session
	operator *identity
	// users are the restricted users, if the cluster is secure.
	users []restrictedUser
	// identities has the connections of the operator, and of the users that have taken a turn.
	identities map[string]*identity
}

// identity is a client machine with its connections to all ports of all nodes.
type identity struct {
	machine *inprocess.Client
	keys    *keydialog.Client
	ports   map[string]inprocess.EtcdEndpoints
	closers []func() error
}

// newSite starts a cluster, and waits until it serves.
func (c *conversation) newSite(ctx context.Context, name string, p *plan.Plan) *site {
	s := &site{Cluster: c.NewCluster(name, p), session: c.session, identities: map[string]*identity{}}
	c.Logf("%s has %d nodes, the sharding %+v, and the limits %v", s.Name, p.Nodes, p.Sharding, p.Limits)
	if c.measuresDisks && c.primary == nil {
		s.Configure = append(s.Configure, func(_ *inprocess.Node, cfg *server.Config) { cfg.DiskReserve = inprocess.DiskReserve })
		s.Each(func(n *inprocess.Node) { n.Disk.ReportUsage(inprocess.RoomyDisk, inprocess.RoomyDisk) })
	}
	for _, name := range dialogKeyspaces {
		s.ServeKeyspace(name)
	}
	s.Each(func(n *inprocess.Node) { _ = n.Start() }) // Start reports its error.
	s.operator = s.connect(ctx, secure.Operator, "operator", "")
	s.Site = &clidialog.Site{
		Machine: embedded.Machine{
			Dial:        s.operator.machine.Net.Dial,
			Environment: map[string]string{"HOLDFAST_ENDPOINTS": strings.Join(s.Endpoints(), ","), "HOLDFAST_TLS_DIR": s.operator.machine.TLSDir},
		},
		Keys: &keydialog.Dialog{
			Session: s.session, Client: s.operator.keys, Operator: s.operator.keys, Keys: keydialog.NewKeys(), Prefix: dialogPrefix, Alone: true,
		},
		Keyspaces: map[string]*clidialog.Keyspace{}, Disturb: s.disturb,
	}
	for _, name := range dialogKeyspaces {
		d := &etcddialog.Dialog{Session: s.session, Model: etcdmodel.New(0), Ports: s.operator.ports[name], ProgressInterval: inprocess.ProgressInterval}
		s.Keyspaces[name] = &clidialog.Keyspace{Dialog: d}
	}
	s.awaitService(ctx)
	return s
}

// connect returns the connections of a client, which open with their first call. The client has a
// certificate unless it is given a token.
func (s *site) connect(ctx context.Context, role secure.Role, name, token string) *identity {
	if known := s.identities[name]; known != nil {
		return known
	}
	id := &identity{machine: s.NewClient(role, name), ports: map[string]inprocess.EtcdEndpoints{}}
	id.keys = &keydialog.Client{DialRedis: func(ctx context.Context, node int) (net.Conn, error) {
		return id.machine.DialRedis(ctx, s.Nodes[node])
	}}
	var err error
	if token != "" {
		err = id.machine.UseToken(token)
	}
	native, failed := id.machine.DialUnlimited(context.WithoutCancel(ctx))
	err = errors.Join(err, failed)
	id.keys.Go = native
	id.closers = append(id.closers, native.Close)
	for _, n := range s.Nodes {
		conn, failed := id.machine.DialGRPC(n)
		err = errors.Join(err, failed)
		id.keys.Conns = append(id.keys.Conns, conn)
		id.closers = append(id.closers, conn.Close)
		for _, keyspace := range dialogKeyspaces {
			port := inprocess.DialEtcd(n.KeyspaceAddress(keyspace), id.machine.Dial)
			port.Token = token
			s.Run.DrawTransport(&port, n, keyspace)
			id.ports[keyspace] = append(id.ports[keyspace], port)
		}
	}
	if err != nil {
		panic(fmt.Sprintf("inprocess: %v", err)) // Nothing has been sent yet.
	}
	s.identities[name] = id
	return id
}

func (s *site) close(ctx context.Context) {
	s.Close(ctx)
	for _, name := range slices.Sorted(maps.Keys(s.identities)) {
		for _, closeIt := range s.identities[name].closers {
			_ = closeIt() // Nothing that was sent still matters.
		}
		for _, keyspace := range dialogKeyspaces {
			s.identities[name].ports[keyspace].Close()
		}
	}
}

// awaitService waits until every client reaches every partition through every node. From then on,
// no call may fail.
func (s *site) awaitService(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, s.Run.RecoveryBound())
	defer cancel()
	err := inprocess.Persist(bounded, func(ctx context.Context) (err error) {
		for _, name := range slices.Sorted(maps.Keys(s.identities)) {
			for _, n := range s.Nodes {
				err = errors.Join(err, s.probe(ctx, s.identities[name], n))
			}
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		s.Run.Report(verdict.Violationf(verdict.OracleLiveness, "dialogs", "the cluster does not serve: %v\n%s", err, s.Cluster.Describe()))
	}
	if err != nil {
		s.session.End()
	}
}

// probe returns an error unless a node serves a client. A denial is a service, and so is the news
// that a keyspace is being loaded.
func (s *site) probe(ctx context.Context, id *identity, n *inprocess.Node) error {
	if level := n.Status().GetLevel(); uint64(level) < feature.MaxLevel {
		return fmt.Errorf("%v has feature level %d", n, level)
	}
	_, err := storepb.NewStoreClient(id.keys.Conns[n.Number-1]).List(ctx, &storepb.ListRequest{CountOnly: true})
	errs := []error{err}
	for _, name := range dialogKeyspaces {
		for _, port := range id.ports[name][n.Number-1 : n.Number] {
			errs = append(errs, port.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("a")}, &etcdpb.Empty{}))
			port.JSON = true
			errs = append(errs, port.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("a")}, &etcdpb.Empty{}))
		}
	}
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool {
		return isDenial(err) || strings.Contains(fmt.Sprint(err), "being imported or restored") || strings.Contains(fmt.Sprint(err), "being restored")
	})...)
}

// disturb interrupts a command or stops a node, at a random moment of the next few milliseconds.
func (s *site) disturb(interrupt func()) (await func(context.Context)) {
	random := s.session.Rand
	delay := plan.Between(random, 0, plan.Pick[time.Duration](random, 5, 20, 80)*time.Millisecond)
	n := plan.Pick(random, s.Nodes...)
	stop := plan.Pick(random, nil, nil, n.Stop, n.Kill)
	hit := make(chan struct{})
	time.AfterFunc(delay, func() {
		defer close(hit)
		if stop == nil {
			interrupt()
			return
		}
		stop()
		_ = n.Start() // Start reports its error.
	})
	return func(ctx context.Context) {
		<-hit
		if stop != nil {
			s.awaitService(ctx)
		}
	}
}

// leaveFree sets the free space of all disks, and waits until all nodes believe it.
func (s *site) leaveFree(ctx context.Context, bytes uint64) {
	s.LeaveFree(bytes)
	sleep.For(ctx, inprocess.ShortageSettles)
}

// round lets the dialogs of the keys and of the first keyspace make all their calls.
func (s *site) round(ctx context.Context, condition *dialog.Condition) {
	s.session.Condition = condition
	s.Keys.Round(ctx)
	s.Keyspaces[dialogKeyspaces[0]].Round(ctx)
	s.session.Condition = calm
}

// chat makes a few calls on the keys and on each keyspace.
func (s *site) chat(ctx context.Context) {
	s.Keys.Converse(ctx, 5)
	for _, name := range dialogKeyspaces {
		s.Keyspaces[name].Converse(ctx, 5)
	}
}
