package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

const (
	// etcdCalls is about how many calls are made until healing.
	etcdCalls = 150
	// etcdCallsAfterHealing makes up for the calls that the faults have let fail, which are most.
	etcdCallsAfterHealing = 400
	// maxInDoubt is the number of writes with an unknown outcome after which only reads follow.
	maxInDoubt = 4
)

const sequentialKeyspace = "chaos"

// etcdClients makes one call at a time on a keyspace, while watches follow it.
type etcdClients struct {
	run     *inprocess.Run
	random  *rand.Rand
	clients inprocess.EtcdEndpoints
	// worlds are the states that explain all responses so far. It is empty until the keyspace has
	// proved to be new.
	worlds  []etcdWorld
	inDoubt int
	// watches has one watch over gRPC, and then one as JSON.
	watches []*etcdWatch
	// node has received the last call. sizes and sentLarge belong to enlarge.
	node      *inprocess.Node
	sizes     *rand.Rand
	sentLarge bool
	// sticky makes the calls go to the node with the index preferred, until that does not respond.
	sticky    bool
	preferred int
}

// etcdWorld is a state of the keyspace, with the writes that may still be applied to it.
type etcdWorld struct {
	*etcdmodel.Model
	late []*etcdpb.Command
}

// NewSequential lets all nodes serve a keyspace, in a third of the runs.
func NewSequential(r *inprocess.Run) *inprocess.Activity {
	e := &etcdClients{run: r, random: r.Stream("etcd"), sizes: r.Stream("etcd sizes")}
	if e.random.IntN(3) != 0 {
		return nil
	}
	r.Cluster.ServeKeyspace(sequentialKeyspace)
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *inprocess.Node, cfg *server.Config) { cfg.EtcdRequests = etcdLimits(r, n) })
	return &inprocess.Activity{Attack: e.attack, Finish: e.finish}
}

// connected calls do while the clients are connected, and the watches run.
func (e *etcdClients) connected(ctx context.Context, do func()) {
	e.clients = e.run.DialKeyspace(sequentialKeyspace)
	defer e.clients.Close()
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for i, w := range e.watches {
		watching.Go(func() { follow(ctx, e.clients, e.run.Stream(fmt.Sprint("etcd watch ", i)), i > 0, w) })
	}
	do()
}

func (e *etcdClients) attack(ctx context.Context) {
	e.watches = []*etcdWatch{{req: AllChanges(2)}, {req: AllChanges(2)}}
	e.connected(ctx, func() {
		for sleep.For(ctx, plan.Between(e.random, 0, 2*e.run.Plan.HealAt/etcdCalls)) {
			if len(e.worlds) == 0 {
				_ = e.begin(ctx) // Faults explain an error, and finish tries again.
			} else {
				e.call(ctx, e.draw())
			}
		}
	})
}

// begin reads the keyspace, and starts the model unless the keyspace comes from a restore.
func (e *etcdClients) begin(ctx context.Context) error {
	resp := &etcdpb.RangeResponse{}
	if err := e.send(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("a")}, resp); err != nil {
		return err
	}
	if resp.Header.Revision == 1 {
		e.worlds = []etcdWorld{{Model: etcdmodel.New(0)}}
	}
	return nil
}

// awaitService repeats begin until it succeeds.
func (e *etcdClients) awaitService(ctx context.Context) (err error) {
	e.sticky = true
	defer func() { e.sticky = false }()
	e.connected(ctx, func() {
		err = e.begin(ctx)
		for err != nil && sleep.For(ctx, 100*time.Millisecond) {
			err = e.begin(ctx)
		}
	})
	if err != nil {
		return fmt.Errorf("the keyspace has never served a call: %w", err)
	}
	return nil
}

// draw returns a request whose result does not depend on the time.
func (e *etcdClients) draw() etcddialog.Request {
	g := etcdmodel.Generator{Rand: e.random, Model: e.worlds[0].Model}
	for e.inDoubt < maxInDoubt && e.random.IntN(3) != 0 {
		c := g.Command()
		if c.Grant != nil {
			c.Grant.TTL = max(c.Grant.TTL, LastingTTL)
		}
		if !c.Drop && len(c.Renew) <= 1 {
			e.enlarge(c.Op.GetRequestTxn())
			return etcddialog.Request{Command: c}
		}
	}
	return etcddialog.Request{Query: g.Query()}
}

func (e *etcdClients) send(ctx context.Context, m etcdtest.Method, req, resp proto.Message) error {
	ctx, cancel := context.WithTimeout(ctx, plan.Pick(e.random, e.run.Plan.Settings.OperationTimeout, 10*time.Second))
	defer cancel()
	at := e.random.IntN(len(e.clients))
	if e.sticky {
		at = e.preferred
	}
	e.node = e.run.Cluster.Nodes[at]
	c := e.clients[at]
	c.JSON = e.random.IntN(2) == 0
	// Most failures to connect would otherwise leave a write in doubt.
	if c.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("absent")}, &etcdpb.Empty{}) != nil {
		e.preferred = (at + 1) % len(e.clients)
		return status.Error(codes.Unavailable, etcddialog.NoLeader)
	}
	err := c.Call(ctx, m, req, resp)
	e.run.NoteEtcdCall(m, c.JSON, err == nil)
	return err
}

// call makes a call, keeps the worlds that explain its result, and reports whether it has one.
func (e *etcdClients) call(ctx context.Context, req etcddialog.Request) bool {
	method, message, resp := req.Call()
	err := e.send(ctx, method, message, resp)
	if txn, ok := message.(*etcdpb.TxnRequest); ok && e.checkLimits(txn, err) {
		return false
	}
	failure, executed := etcddialog.FailureOf(err)
	switch {
	case executed:
	case !slices.Contains([]codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.ResourceExhausted}, status.Code(err)):
		e.run.Report(verdict.Violationf(Oracle, "error", "%s %v: %v", method.Name, message, err))
		return false
	case req.Command != nil && OutcomeOf(err) == history.Unknown:
		e.inDoubt++
		for i := range e.worlds {
			e.worlds[i].late = append(slices.Clip(e.worlds[i].late), req.Command)
		}
		return false
	default:
		return false
	}
	e.run.Count("etcd responses checked", 1)
	var next []etcdWorld
	var want proto.Message
	for _, w := range withLateWrites(e.worlds) {
		w.Model = w.Clone()
		reply := req.Execute(w.Model)
		if want = req.Response(reply); reply.Failure == failure && (err != nil || proto.Equal(want, etcddialog.WithoutVariables(resp))) {
			next = append(next, w)
		}
	}
	if len(next) == 0 {
		e.run.Report(verdict.Violationf(Oracle, "response", "%s %v returned %v (%v), and the model %v", method.Name, message, resp, err, want))
		return false
	}
	e.worlds = distinctWorlds(next)
	return true
}

// withLateWrites adds the worlds in which some of the late writes are applied now.
func withLateWrites(worlds []etcdWorld) []etcdWorld {
	worlds = slices.Clone(worlds)
	for i := 0; i < len(worlds); i++ {
		for at, c := range worlds[i].late {
			w := etcdWorld{worlds[i].Clone(), slices.Delete(slices.Clone(worlds[i].late), at, at+1)}
			w.Apply(c)
			worlds = append(worlds, w)
		}
	}
	return worlds
}

// distinctWorlds removes the worlds that no later call can tell from an earlier one.
func distinctWorlds(worlds []etcdWorld) []etcdWorld {
	if len(worlds) == 1 {
		return worlds
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(worlds, func(w etcdWorld) bool {
		key := fmt.Sprint(w.FirstWatchable(), w.Events(AllChanges(0), 2, w.Revision()))
		for _, c := range w.late {
			key += fmt.Sprintf(" %p ", c) // All worlds share the commands, which can be large.
		}
		for _, id := range slices.Sorted(slices.Values(w.Leases())) {
			key += fmt.Sprint(id, w.Query(&etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: id}}).Leases[0].GrantedTTL)
		}
		defer func() { seen[key] = true }()
		return seen[key]
	})
}

// finish makes more calls and a last write, and requires that the watches have received everything
// up to it.
func (e *etcdClients) finish(ctx context.Context) (err error) {
	if len(e.worlds) == 0 && e.run.Plan.ReachesMaxLevel() {
		err = e.awaitService(ctx)
	}
	if len(e.worlds) == 0 {
		return err
	}
	e.connected(ctx, func() {
		// These calls must leave time for the rest, however slow the cluster is.
		more, cancel := context.WithTimeout(ctx, e.run.RecoveryBound()/4)
		defer cancel()
		for i := 0; i < etcdCallsAfterHealing && more.Err() == nil; i++ {
			e.call(ctx, e.draw())
		}
		// A node that is no member takes seconds to fail a call, so random nodes could use up the
		// time.
		e.sticky = true
		last := etcddialog.Request{Command: &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("last")}}}}
		read := etcddialog.Request{Query: &etcdpb.Query{Page: AllKeys()}}
		for done := false; !done && sleep.For(ctx, 100*time.Millisecond); {
			done = e.call(ctx, read) && (e.inDoubt > maxInDoubt || e.call(ctx, last))
		}
		if ctx.Err() != nil {
			err = errors.New("the keyspace does not serve its clients")
			return
		}
		err = e.checkWatches(ctx)
	})
	return err
}

// checkWatches keeps the worlds that explain what the watches have received.
func (e *etcdClients) checkWatches(ctx context.Context) error {
	known := inprocess.KeyspaceHistory{Name: sequentialKeyspace}
	for _, world := range e.worlds {
		known.Models = append(known.Models, world.Model)
	}
	for i, w := range e.watches {
		if err := w.await(ctx, e.worlds[0].Revision()); err != nil {
			return err
		}
		var mismatch *etcdcheck.Finding
		known.Models = slices.DeleteFunc(known.Models, func(m *etcdmodel.Model) bool {
			mismatch = etcdcheck.CheckWatch(m, w.received())
			return mismatch != nil
		})
		if len(known.Models) == 0 {
			e.run.Report(verdict.Violationf(Oracle, mismatch.Aspect, "%s", mismatch.Message))
			return nil
		}
		e.run.Count("etcd watches checked", 1)
		e.run.NoteEtcdCall(etcdtest.Watch, i > 0, true)
	}
	e.run.Histories = append(e.run.Histories, known)
	return nil
}
