package etcdclients

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

var (
	lockMethod   = method{"v3lockpb.Lock/Lock", &v3lockpb.LockResponse{}, []string{"lock/lock"}}
	unlock       = method{"v3lockpb.Lock/Unlock", &v3lockpb.UnlockResponse{}, []string{"lock/unlock"}}
	campaign     = method{"v3electionpb.Election/Campaign", &v3electionpb.CampaignResponse{}, []string{"election/campaign"}}
	proclaim     = method{"v3electionpb.Election/Proclaim", &v3electionpb.ProclaimResponse{}, []string{"election/proclaim"}}
	leaderMethod = method{"v3electionpb.Election/Leader", &v3electionpb.LeaderResponse{}, []string{"election/leader"}}
	observe      = method{"v3electionpb.Election/Observe", &v3electionpb.LeaderResponse{}, []string{"election/observe"}}
	resign       = method{"v3electionpb.Election/Resign", &v3electionpb.ResignResponse{}, []string{"election/resign"}}
)

// candidate is a call of Lock or Campaign on both servers.
type candidate struct {
	*v3electionpb.LeaderKey
	call    call
	results [2]chan object
}

// contend starts a call with a new lease, and waits until both servers have its key.
func (p *pair) contend(name []byte, lease int64) *candidate {
	p.do(p.call(grant, &pb.LeaseGrantRequest{ID: lease, TTL: day}))
	c := &candidate{LeaderKey: &v3electionpb.LeaderKey{Name: name, Key: fmt.Appendf(nil, "%s/%x", name, lease), Lease: lease}}
	c.call = pick(p.generator,
		p.call(lockMethod, &v3lockpb.LockRequest{Name: name, Lease: lease}),
		p.call(campaign, &v3electionpb.CampaignRequest{Name: name, Lease: lease, Value: []byte("first")}))
	read := call{method: rangeMethod, request: &pb.RangeRequest{Key: c.Key}}
	for i, s := range p.servers {
		c.results[i] = make(chan object, 1)
		go func() {
			defer close(c.results[i])
			c.results[i] <- s.do(c.call)
		}()
		eventually(p.t, s.name, func() error {
			if s.do(read)["kvs"] == nil {
				return fmt.Errorf("%v has not written %q", c.call, c.Key)
			}
			return nil
		})
	}
	c.Rev = number(p.do(read), "header", "revision")
	return c
}

// observe calls Observe, and returns the function that reads the next response.
func (s *server) observe(ctx context.Context, c call) func() object {
	if c.path != "" {
		return s.post(ctx, c)
	}
	stream := s.open(ctx, c)
	return func() object {
		response := &v3electionpb.LeaderResponse{}
		require.NoError(s.t, stream.RecvMsg(response), s.name)
		return s.decode(response)
	}
}

// election lets a few candidates lead in turn, and compares what they and an observer see.
func (p *pair) election(name []byte) {
	ctx, cancel := context.WithTimeout(p.t.Context(), hang)
	defer cancel()
	request := &v3electionpb.LeaderRequest{Name: name}
	newLease := func() int64 { return int64(p.Uint64()) }
	queue := []*candidate{p.contend(name, newLease())}
	observation := p.call(observe, request)
	observers := []func() object{p.servers[0].observe(ctx, observation), p.servers[1].observe(ctx, observation)}
	compareObservers := func() { same(p, observation, func(i int) object { return observers[i]() }) }
	for turn := 0; len(queue) > 0; turn++ {
		c := queue[0]
		same(p, c.call, func(i int) object { return <-c.results[i] })
		compareObservers()
		for turn < 3 && len(queue) < 4 && !p.oneIn(3) {
			queue = append(queue, p.contend(name, newLease()))
		}
		value := fmt.Append(nil, turn)
		p.do(pick(p.generator,
			p.call(proclaim, &v3electionpb.ProclaimRequest{Leader: c.LeaderKey, Value: value}),
			p.call(campaign, &v3electionpb.CampaignRequest{Name: name, Lease: c.Lease, Value: value})))
		compareObservers()

		wrong := pick(p.generator, nil, &v3electionpb.LeaderKey{Lease: c.Lease}, &v3electionpb.LeaderKey{Key: c.Key, Rev: c.Rev + 1, Lease: c.Lease})
		p.do(p.call(proclaim, &v3electionpb.ProclaimRequest{Leader: wrong}))
		p.do(p.call(resign, &v3electionpb.ResignRequest{Leader: wrong}))
		p.do(p.call(proclaim, &v3electionpb.ProclaimRequest{Leader: &v3electionpb.LeaderKey{Key: c.Key, Rev: c.Rev, Lease: newLease()}}))
		p.do(p.call(lockMethod, &v3lockpb.LockRequest{Name: name, Lease: newLease()}))
		p.do(p.call(campaign, &v3electionpb.CampaignRequest{Name: name, Lease: newLease()}))
		p.do(p.call(unlock, &v3lockpb.UnlockRequest{Key: pick(p.generator, nil, []byte("absent"))}))
		p.do(p.call(leaderMethod, request))

		queue = slices.Delete(queue, 0, 1)
		for _, waiting := range queue {
			require.Empty(p.t, waiting.results[1], "%v has not waited", waiting.call)
		}
		p.do(pick(p.generator,
			p.call(unlock, &v3lockpb.UnlockRequest{Key: c.Key}),
			p.call(resign, &v3electionpb.ResignRequest{Leader: c.LeaderKey}),
			p.call(revoke, &pb.LeaseRevokeRequest{ID: c.Lease})))
	}
	p.do(p.call(leaderMethod, request))
}

// ECLI-1, for the services Lock and Election.
func TestRandomSequencesOfLocksGetTheResponsesOfEtcd(t *testing.T) {
	t.Parallel()
	p := newPair(t, *firstSeed)
	for range 15 {
		p.election([]byte(pick(p.generator, "", "job", "job/", "\xff")))
	}
	t.Logf("revision %d: %v", p.revision, p.seen)

	same(p, "the TTL of a campaign without a lease", func(i int) int64 {
		won := p.servers[i].do(call{method: campaign, request: &v3electionpb.CampaignRequest{}})
		request := &pb.LeaseTimeToLiveRequest{ID: number(won, "leader", "lease")}
		return number(p.servers[i].do(call{method: timeToLive, request: request}), "grantedTTL")
	})
}
