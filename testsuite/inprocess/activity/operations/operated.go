package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// operatedKeyspace gets full disks and a mistyped name.
const operatedKeyspace = "operated"

// operated is what the activities with full disks and a typo have in common.
type operated struct {
	run    *inprocess.Run
	random *rand.Rand
	// ports and native are connected during the finale.
	ports  inprocess.EtcdEndpoints
	native *client.Client
}

// newOperated lets all nodes serve operatedKeyspace in some runs, and returns nil in the others.
// Clusters in which some nodes lack some partitions are rare, so it takes all of those.
func newOperated(r *inprocess.Run, name string) *operated {
	o := &operated{run: r, random: r.Stream(name)}
	spread := r.Plan.Sharded() && r.Plan.Nodes > r.Plan.Sharding.Replicas
	drawn := spread || o.random.IntN(4) == 0
	if !drawn || r.Plan.Has(plan.HangDisk) || !r.Plan.ReachesMaxLevel() {
		return nil
	}
	r.Cluster.ServeKeyspace(operatedKeyspace)
	return o
}

// finale returns an activity that calls play while the clients are connected.
func (o *operated) finale(play func(context.Context) error) *inprocess.Activity {
	return &inprocess.Activity{Finale: func(ctx context.Context) (err error) {
		o.native, err = o.run.Operator.DialUnlimited(ctx)
		if err != nil {
			return err
		}
		defer o.native.Close()
		o.ports = o.run.DialKeyspace(operatedKeyspace)
		defer o.ports.Close()
		return play(ctx)
	}}
}

// anyNode prefers the members, since other nodes may let each call time out.
func (o *operated) anyNode() *inprocess.Node {
	if members := o.run.Cluster.DependentNodes(); len(members) > 0 {
		return plan.Pick(o.random, members...)
	}
	return cmp.Or(o.run.Cluster.FirstLeader(), o.run.Cluster.Node(1))
}

// votersOf returns the voters of the partition of a key or a keyspace, or nil if they are unknown.
func (o *operated) votersOf(key string) []uint64 {
	partition, known := o.native.PartitionOf([]byte(key))
	_, group := scenario.LeaderOf(o.run.Cluster.Statuses(), uint64(max(partition, 1)))
	if !known {
		return nil
	}
	return group.GetVoters()
}

// call makes one attempt of a call to the keyspace, through any node and protocol.
func (o *operated) call(ctx context.Context, m etcdtest.Method, req, resp proto.Message) error {
	ctx, cancel := context.WithTimeout(ctx, inprocess.EtcdPatience)
	defer cancel()
	port := o.ports[o.anyNode().Number-1]
	port.JSON = o.random.IntN(2) == 0
	return port.Call(ctx, m, req, resp)
}

// mayRestart restarts the leader or another node in half of the calls.
func (o *operated) mayRestart() {
	if n := o.anyNode(); o.random.IntN(2) == 0 && !n.IsDamaged() && n.Stop() {
		_ = n.Start() // Start reports an error that no fault explains
	}
}

// attempt tries a write once. It returns client.ErrNoSpace for its API's error for a lack of space.
type attempt func(context.Context) error

// fits repeats a write until it succeeds, or is rejected for a lack of space.
func (a attempt) fits(ctx context.Context) (fits bool, err error) {
	err = inprocess.Persist(ctx, func(ctx context.Context) error {
		err := a(ctx)
		fits = err == nil
		if errors.Is(err, client.ErrNoSpace) {
			return nil
		}
		return err
	})
	return fits, err
}

// requireAlarm checks the three ways in which etcd's tools learn of a lack of space.
func (o *operated) requireAlarm(ctx context.Context, want bool) error {
	return inprocess.Persist(ctx, func(ctx context.Context) error {
		alarms, state := &etcdpb.AlarmResponse{}, &etcdpb.StatusResponse{}
		if err := o.call(ctx, etcdtest.Alarm, &etcdpb.AlarmRequest{}, alarms); err != nil {
			return err
		}
		if err := o.call(ctx, etcdtest.Status, &etcdpb.Empty{}, state); err != nil {
			return err
		}
		code, health, err := o.ports[o.anyNode().Number-1].Get(ctx, "/health")
		if err != nil {
			return err
		}
		for _, report := range []string{alarms.String(), state.String(), string(health)} {
			if strings.Contains(report, "NOSPACE") != want || (code != http.StatusOK) != want {
				return fmt.Errorf("the alarm must be %t, but /health has the status %d, and a node reports {%s}", want, code, report)
			}
		}
		return nil
	})
}

// absentKeys is a prefix without keys. A scan of it only shows that every partition serves.
const absentKeys = "mistaken"
