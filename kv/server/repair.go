package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// discardPoll is how often a damaged node asks whether the others can do without it.
	discardPoll = 5 * time.Second
	// catchUpTime is how far a replica may lag and still count as having the data.
	catchUpTime = time.Second
)

// repair stops a damaged node once the others can replace its data (HEALTH-7). Its next start then
// sets the data aside. It runs until ctx ends.
func (s *Server) repair(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.damaged:
		}
		// The first pause lets the node transfer its leaderships, and lets whoever has asked for a
		// scrub learn its result.
		verified := time.Now()
		for sleep.For(ctx, discardPoll) && s.isDamaged(ctx) {
			why := s.whyKeep(ctx, s.ownGroups)
			s.loop.Post(func() {
				s.node.KeepData(why)
				if why == "" {
					s.node.Discard()
				}
			})
			if why == "" {
				return
			}
			if time.Since(verified) >= scrubRetry { // The disk may have recovered.
				verified = time.Now()
				sleep.Wake(s.scrubber.wake)
			}
		}
	}
}

func (s *Server) isDamaged(ctx context.Context) bool {
	var damage error
	return s.loop.Call(ctx, func() { damage = s.node.Damage() }) == nil && damage != nil
}

// groupSource returns the groups whose data a node may have, and the nodes to ask about them. why
// is not empty if it cannot tell.
type groupSource func(context.Context) (groups []*kvpb.GroupStatus, members []*kvpb.Member, why string)

// ownGroups is the groupSource of a running node.
func (s *Server) ownGroups(ctx context.Context) ([]*kvpb.GroupStatus, []*kvpb.Member, string) {
	own, err := s.Status(ctx)
	if err != nil {
		return nil, nil, "it is stopping"
	}
	return own.Groups, own.Members, ""
}

// groupsOfOthers is the groupSource of a node that is starting.
func (s *Server) groupsOfOthers(ctx context.Context) ([]*kvpb.GroupStatus, []*kvpb.Member, string) {
	var members []*kvpb.Member
	for _, id := range sortedIDs(s.addresses) {
		members = append(members, &kvpb.Member{Node: uint64(id), PeerAddress: s.addresses[id]})
	}
	// The address book may be outdated or damaged too.
	for _, status := range s.askOthers(ctx, members) {
		for _, m := range status.GetMembers() {
			if !slices.ContainsFunc(members, func(x *kvpb.Member) bool { return x.Node == m.Node && x.PeerAddress == m.PeerAddress }) {
				members = append(members, m)
			}
		}
	}
	groups, complete := health.GroupsSeenBy(s.askOthers(ctx, members))
	if !complete {
		return nil, nil, "no other node that is up has a replica of each partition"
	}
	return groups, members, ""
}

// whyKeepAtStart implements datadir.StartOptions.WhyKeep.
func (s *Server) whyKeepAtStart() string { return s.whyKeep(context.Background(), s.groupsOfOthers) }

// whyKeep returns why the node must keep its damaged data, or "". If the statuses of the other
// nodes allow it to give the data up, it has those nodes verify their files, and judges again.
func (s *Server) whyKeep(ctx context.Context, source groupSource) string {
	var verified []*kvpb.Member
	for _, final := range []bool{false, true} {
		groups, members, why := source(ctx)
		if why != "" {
			return why
		}
		if final {
			members = verified
		}
		sleep.For(ctx, catchUpTime)
		if why := health.WhyKeep(uint64(s.cfg.Node), groups, s.askOthers(ctx, members)); why != "" {
			return why
		}
		if !final {
			s.log.Info("asking the other nodes to verify their data, before this node gives up its damaged data")
			verified = s.scrubOthers(ctx, groups, members)
		}
	}
	return ""
}

// askOthers returns the statuses of the other members. Those that do not respond are nil.
func (s *Server) askOthers(ctx context.Context, members []*kvpb.Member) []*kvpb.NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, discardPoll)
	defer cancel()
	statuses := make([]*kvpb.NodeStatus, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		if env.NodeID(m.Node) != s.cfg.Node {
			asking.Go(func() { statuses[i] = s.askMember(ctx, m, &kvpb.StatusRequest{}) })
		}
	}
	asking.Wait()
	return statuses
}

// scrubOthers makes the members that share a group with this node verify their files, and returns
// those that have done so. Their statuses then show what they have found.
func (s *Server) scrubOthers(ctx context.Context, groups []*kvpb.GroupStatus, members []*kvpb.Member) []*kvpb.Member {
	self := uint64(s.cfg.Node)
	done := make([]*kvpb.Member, len(members))
	var scrubbing sync.WaitGroup
	for i, m := range members {
		shared := func(g *kvpb.GroupStatus) bool {
			return slices.Contains(g.Voters, self) && slices.Contains(g.Voters, m.Node)
		}
		if m.Node == self || !slices.ContainsFunc(groups, shared) {
			continue
		}
		scrubbing.Go(func() {
			conn, err := dial.Node(m.PeerAddress, s.secure.Open(s.cfg.Dial, m.Node, dial.DeadAfter), dial.Patient())
			if err != nil {
				return
			}
			defer conn.Close()
			if _, err := kvpb.NewClusterClient(conn).Scrub(ctx, &kvpb.ScrubRequest{}); err == nil {
				done[i] = m
			}
		})
	}
	scrubbing.Wait()
	return slices.DeleteFunc(done, func(m *kvpb.Member) bool { return m == nil })
}
