package connections

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// etcdOutage has the clients of a keyspace on a node that is cut off.
type etcdOutage struct {
	run  *inprocess.Run
	node *inprocess.Node
	port etcdtest.Client
	// patient and demanding receive from two watches of outageKey. The second requires a leader.
	patient, demanding func(proto.Message) error
	// late gets the result of creating a third watch during the outage.
	late chan error
	// cancel ends the first two.
	cancel context.CancelFunc
}

const outageKey = "outage"

// prepareEtcdOutage opens the watches. It returns nil unless the node serves a keyspace.
func prepareEtcdOutage(ctx context.Context, r *inprocess.Run, n *inprocess.Node) *etcdOutage {
	// A node stops whenever it comes across its damage.
	if len(r.Cluster.KeyspaceNames) == 0 || n.IsDamaged() {
		return nil
	}
	o := &etcdOutage{run: r, node: n, late: make(chan error, 1), port: inprocess.DialEtcd(n.EtcdAddress(), r.Operator.Dial)}
	r.DrawTransport(&o.port, n, "outage")
	o.port.JSON = r.Stream("etcd outage").IntN(2) == 0
	ctx, o.cancel = context.WithCancel(ctx)
	context.AfterFunc(ctx, o.port.Close)
	defer time.AfterFunc(inprocess.EtcdPatience, o.cancel).Stop()
	var err error
	o.patient, err = o.watch(ctx, false)
	if err == nil {
		o.demanding, err = o.watch(ctx, true)
	}
	if err != nil {
		o.cancel()
		return nil
	}
	return o
}

// watch returns when the node has created a watch of outageKey.
func (o *etcdOutage) watch(ctx context.Context, requireLeader bool) (next func(proto.Message) error, err error) {
	port := o.port
	port.RequireLeader = requireLeader
	next, err = port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: &etcdpb.WatchCreateRequest{Key: []byte(outageKey)}})
	if err != nil {
		return nil, err
	}
	return next, next(&etcdpb.WatchResponse{})
}

// receive returns the next response of a watch, or gives up both watches after a time.
func (o *etcdOutage) receive(next func(proto.Message) error, within time.Duration) (*etcdpb.WatchResponse, error) {
	defer time.AfterFunc(within, o.cancel).Stop()
	resp := &etcdpb.WatchResponse{}
	return resp, next(resp)
}

// during checks the node once it has noticed that it is cut off.
func (o *etcdOutage) during(ctx context.Context) {
	resp, err := o.receive(o.demanding, cutOffBound(o.run))
	// A small limit may have rejected a read of the changes, which ends such a watch too.
	limited := len(o.run.Plan.Limits) > 0 && status.Code(err) == codes.Unavailable
	if status.Convert(err).Message() != etcddialog.NoLeader && !limited {
		o.node.Violate(OracleCutOff, "etcd-leader", "is cut off, and a watch that requires a leader got {%v} and: %v", resp, err)
		return
	}
	go func() { o.late <- inprocess.ErrorOf(o.watch(ctx, false)) }()
	inspecting, cancel := context.WithTimeout(ctx, o.run.RecoveryBound()/3)
	defer cancel()
	// The node may close the connection of a call, to send its client to another node.
	if err := inprocess.Persist(inspecting, o.inspect); err != nil {
		o.node.Violate(OracleCutOff, "etcd-status", "is cut off, and does not describe itself: %v", err)
	}
}

// inspect makes the calls that need no majority.
func (o *etcdOutage) inspect(ctx context.Context) error {
	state, list := &etcdpb.StatusResponse{}, &etcdpb.MemberListResponse{}
	if err := o.port.Call(ctx, etcdtest.Status, &etcdpb.Empty{}, state); err != nil {
		return fmt.Errorf("the status: %w", err)
	}
	if state.Leader != 0 || !slices.Contains(state.Errors, etcddialog.NoLeader) {
		return fmt.Errorf("its status is {%v}", state)
	}
	if err := o.port.Call(ctx, etcdtest.MemberList, &etcdpb.Empty{}, list); err != nil {
		return fmt.Errorf("the member list: %w", err)
	}
	if !slices.ContainsFunc(list.Members, func(m *etcdpb.Member) bool { return m.ID == uint64(o.node.Number) }) {
		return fmt.Errorf("its member list is {%v}", list)
	}
	for path, want := range map[string]int{"/health?serializable=true": http.StatusOK, "/health": http.StatusServiceUnavailable} {
		code, body, err := o.port.Get(ctx, path)
		if err != nil {
			return err
		}
		if code != want {
			return fmt.Errorf("%s has the status %d: %s", path, code, body)
		}
	}
	o.run.NoteEtcdCall(etcdtest.Status, o.port.JSON, true)
	o.run.NoteEtcdCall(etcdtest.MemberList, o.port.JSON, true)
	return nil
}

// after requires that the patient watch has survived the outage, and that an import ends its
// stream.
func (o *etcdOutage) after(ctx context.Context) error {
	if o.run.Plan.Has(plan.Retire) {
		return nil // The removal of the node may be completed at any time, and it then serves nothing.
	}
	bound := o.run.RecoveryBound() / 3
	if err := (inprocess.EtcdEndpoints{o.port}).Insist(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: []byte(outageKey)}, &etcdpb.Empty{}); err != nil {
		return fmt.Errorf("writing a keyspace through %v, which was cut off: %w", o.node, err)
	}
	resp, err := o.receive(o.patient, bound)
	if len(resp.Events) == 0 || resp.Events[0].Kv.Version != 1 {
		o.node.Violate(OracleCutOff, "etcd-watch", "was cut off, and in place of the next change a watch got {%v} and: %v", resp, err)
		return nil
	}
	o.run.Count("etcd watches that survived an outage", 1)
	// Other errors come from the connection, which a node that is cut off may close.
	if err := <-o.late; err == nil {
		o.run.Count("etcd watches created during an outage", 1)
	} else if strings.HasPrefix(status.Convert(err).Message(), "etcdserver:") {
		o.node.Violate(OracleCutOff, "etcd-watch", "was cut off, and ended a new watch that does not require a leader: %v", err)
	}
	if err := o.replace(ctx); err != nil {
		return fmt.Errorf("importing a keyspace: %w", err)
	}
	for len(resp.Events) > 0 { // The put may have been repeated.
		resp, err = o.receive(o.patient, bound)
	}
	// Below feature level 10, the stream only ends because its last watch does.
	compacted := resp.CompactRevision != 0
	if compacted {
		resp, err = o.receive(o.patient, bound)
	}
	replaced := status.Code(err) == codes.Unavailable && strings.Contains(err.Error(), "has been restored")
	if !replaced && (!compacted || !errors.Is(err, io.EOF)) {
		o.node.Violate(etcdapi.Oracle, "import", "must end a watch stream after an import, but it got {%v} and: %v", resp, err)
	}
	watching, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	if err := inprocess.Persist(watching, o.watchAgain); err != nil && ctx.Err() == nil {
		o.node.Violate(OracleCutOff, "etcd-leader", "has a leader again, but ends the watches that require one: %v", err)
	}
	return nil
}

// watchAgain returns an error unless a new watch that requires a leader receives a change.
func (o *etcdOutage) watchAgain(ctx context.Context) error {
	next, err := o.watch(ctx, true)
	if err != nil {
		return err
	}
	if err := o.port.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: []byte(outageKey)}, &etcdpb.Empty{}); err != nil {
		return err
	}
	return next(&etcdpb.WatchResponse{})
}

// replace imports an empty keyspace, slowly enough for the node to notice if it is closed.
func (o *etcdOutage) replace(ctx context.Context) error {
	c, err := o.run.Operator.DialUnlimited(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, step := range []etcdpb.Load_Step{etcdpb.Load_REPLACE, etcdpb.Load_FINISH} {
		err := inprocess.Persist(ctx, func(ctx context.Context) error {
			return inprocess.ErrorOf(etcd.Send(ctx, c, o.run.Cluster.KeyspaceNames[0], &etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: step}}))
		})
		if err != nil {
			return err
		}
		sleep.For(ctx, 50*time.Millisecond)
	}
	return nil
}

// etcdCounters returns a counter for each protocol of a node's port, and one whose calls end at
// their deadline. Each is the version of a key. They are nil unless the node serves a keyspace.
func etcdCounters(ctx context.Context, r *inprocess.Run, n *inprocess.Node) (counters []clients.Counter) {
	if len(r.Cluster.KeyspaceNames) == 0 || !r.Upgraded() {
		return nil
	}
	endpoints := r.DialKeyspace(r.Cluster.KeyspaceNames[0])
	context.AfterFunc(ctx, endpoints.Close)
	for _, way := range []struct {
		json    bool
		timeout time.Duration
	}{{false, time.Minute}, {true, time.Minute}, {false, r.Plan.Settings.ElectionTimeout}} {
		port := endpoints[n.Number-1]
		port.JSON = way.json
		// A restored keyspace never has these keys, since they are written after the backups.
		key := fmt.Append(nil, "interrupted/", len(counters))
		counters = append(counters, clients.Counter{
			Name: fmt.Sprintf("etcd's API (JSON: %t, timeout: %v)", way.json, way.timeout),
			Increment: func(ctx context.Context) history.Outcome {
				ctx, cancel := context.WithTimeout(ctx, way.timeout)
				defer cancel()
				outcome := etcdapi.OutcomeOf(port.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: key}, &etcdpb.PutResponse{}))
				if outcome == history.Unknown {
					r.Count("interrupted etcd writes with an unknown outcome", 1)
				}
				return outcome
			},
			Read: func(ctx context.Context) (int64, error) {
				resp := &etcdpb.RangeResponse{}
				if err := endpoints.Insist(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: key}, resp); err != nil || len(resp.Kvs) == 0 {
					return 0, err
				}
				return resp.Kvs[0].Version, nil
			},
		})
	}
	return counters
}
