package grpcio

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Router is implemented by a Backend that knows where partitions are. Without it, a unary call is
// only forwarded to the node that the Backend names as the leader.
type Router interface {
	// ReplicaNodes returns the nodes that should have a replica of a partition, or nil if there is
	// no such partition. The list is empty if the partition has no replicas yet. It is called on
	// the loop.
	ReplicaNodes(partition uint64) []*kvpb.RoutingNode
}

const (
	// firstRoutePause and lastRoutePause bound the pause between two searches for a leader.
	firstRoutePause = 10 * time.Millisecond
	lastRoutePause  = 200 * time.Millisecond
	// firstReadTimeout is the time after which a forwarded read is sent to another node. It doubles
	// each time that it expires, so that a slow read still completes.
	firstReadTimeout = 2 * time.Second
)

// redirects reports whether a response says that the request was not executed because it reached
// the wrong node, or a leader that is about to be replaced.
func redirects(resp *kvpb.Response) bool {
	return resp.Code == kvpb.Code_NOT_LEADER || resp.Code == kvpb.Code_WRONG_PARTITION || resp.Reason == kvpb.Reason_TRANSFERRING
}

// route finds the node that executes a request which this node has redirected (GRPC-5), and returns
// the response of that node.
func (k *KV) route(ctx context.Context, req *kvpb.Request, redirect *kvpb.Response) *kvpb.Response {
	// Give up before the client does, so that it learns that nothing was applied.
	deadline, _ := ctx.Deadline()
	giveUp := time.Now().Add(min(k.cfg.RouteTimeout, time.Until(deadline)*3/4))
	s := &leaderSearch{kv: k, req: req, readTimeout: firstReadTimeout}
	for pause := firstRoutePause; ; pause = min(2*pause, lastRoutePause) {
		if resp := s.run(ctx, redirect); resp != nil {
			return resp
		}
		if s.replicas == nil && ctx.Err() == nil {
			return s.last
		}
		if time.Until(giveUp) < pause || !k.sleep(ctx, pause) {
			return unreachable(s.last)
		}
		// This node may have become the leader, or may know the new leader.
		if redirect = k.local(ctx, req); !redirects(redirect) {
			return redirect
		}
	}
}

// sleep reports whether d has passed before the call ended or the node began to stop.
func (k *KV) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-k.stopping:
	}
	return false
}

// unreachable is the response to a request for which no leader was found. WRONG_PARTITION would
// make the client think that it has contacted the wrong node.
func unreachable(redirect *kvpb.Response) *kvpb.Response {
	if redirect.Code == kvpb.Code_WRONG_PARTITION {
		redirect.Code = kvpb.Code_UNAVAILABLE
		redirect.Message = fmt.Sprintf("no leader of partition %d can be reached: try again", redirect.Partition)
	}
	return redirect
}

// leaderSearch offers one request to other nodes.
type leaderSearch struct {
	kv          *KV
	req         *kvpb.Request
	readTimeout time.Duration
	// last is the most recent redirect.
	last *kvpb.Response
	// asked are the nodes that the current run has tried. replicas is nil until the hints run out.
	asked    []uint64
	replicas []*kvpb.RoutingNode
}

// run offers the request to each candidate once, starting with the hint in this node's redirect. It
// returns nil if all of them were unreachable or redirected the request.
func (s *leaderSearch) run(ctx context.Context, redirect *kvpb.Response) *kvpb.Response {
	s.asked, s.replicas = append(s.asked[:0], redirect.Node), nil
	var unavailable *kvpb.Response
	for s.last = redirect; ctx.Err() == nil; {
		to := s.next(ctx, redirect.Partition)
		if to == nil {
			break
		}
		s.asked = append(s.asked, to.Node)
		switch resp, responded := s.send(ctx, to); {
		case resp == nil, !responded && isReadOnly(s.req):
		case redirects(resp):
			s.last = resp
		case resp.Code == kvpb.Code_UNAVAILABLE:
			// The node may be stopping or starting, and another one may lead. If none does, the
			// reason concerns the partition, such as a restore, and the client should see it.
			unavailable = cmp.Or(unavailable, resp)
		default:
			return resp
		}
	}
	return unavailable
}

// next returns the node that the last redirect names, or else any replica that was not asked yet.
func (s *leaderSearch) next(ctx context.Context, partition uint64) *kvpb.RoutingNode {
	router, routes := s.kv.cfg.Backend.(Router)
	if !routes && len(s.asked) > 1 {
		return nil
	}
	if last := s.last; last.LeaderAddress != "" && !slices.Contains(s.asked, last.LeaderNode) {
		return &kvpb.RoutingNode{Node: last.LeaderNode, Address: last.LeaderAddress}
	}
	if routes && s.replicas == nil {
		// After an error there are no candidates, which ends the search.
		s.replicas, _ = callOnLoop(ctx, s.kv.cfg.Loop, func(reply func([]*kvpb.RoutingNode)) { reply(router.ReplicaNodes(partition)) })
	}
	for _, node := range s.replicas {
		if node.Address != "" && !slices.Contains(s.asked, node.Node) {
			return node
		}
	}
	return nil
}

// send forwards the request. A write waits for its response as long as the call lasts, because it
// cannot be sent again. So does a watch, whose response is meant to take long.
func (s *leaderSearch) send(ctx context.Context, to *kvpb.RoutingNode) (resp *kvpb.Response, responded bool) {
	if c := classOf(s.req); c == classWrite || c == classWatch {
		return s.kv.forward.do(ctx, to, s.req)
	}
	ctx, cancel := context.WithTimeout(ctx, s.readTimeout)
	defer cancel()
	resp, responded = s.kv.forward.do(ctx, to, s.req)
	if ctx.Err() != nil {
		s.readTimeout *= 2
	}
	return resp, responded
}
