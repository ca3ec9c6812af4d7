package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// announcePause is the pause after a failed announcement, and after the first successful one.
const announcePause = time.Second

// keepAnnouncing verifies the addresses of the keyspace, and keeps them in its member list until
// the server stops. Patroni and Vault replace their endpoints with that list.
func (sp *space) keepAnnouncing() {
	// The nodes of a new cluster learn of each other within a few short pauses.
	pause := announcePause
	for {
		next := pause
		refused, err := sp.verifyAddresses()
		// The verified addresses are announced whatever has become of the others.
		switch {
		case errors.Join(err, sp.renewAnnouncement()) != nil:
			next = announcePause
		case refused:
			// Nodes that have seen each other's claims must not collide again.
			next = recheckPause + rand.N(recheckPause)
		default:
			pause = min(4*pause, keyspace.AnnounceEvery)
		}
		select {
		case <-time.After(next):
		case <-sp.wanted:
		case <-sp.stopping.Done():
			return
		}
	}
}

// renewAnnouncement announces the addresses that are served, and reads what the node must be able
// to report in an outage.
func (sp *space) renewAnnouncement() error {
	self := sp.self()
	listed := sp.outdated.Load() || slices.ContainsFunc(sp.listeners, func(a *address) bool { return a.claimed })
	if len(self.ClientURLs) == 0 && !listed {
		return nil // A mistyped name must not become a keyspace.
	}
	if err := sp.announce(self); err != nil {
		return err
	}
	if _, err := sp.send(sp.stopping, &etcdpb.Query{Members: true}, 0); err != nil {
		return err
	}
	_, err := sp.send(sp.stopping, &etcdpb.Query{Summary: true}, 0)
	return err
}

func (sp *space) announce(self *etcdpb.Member) error {
	r, err := sp.send(sp.stopping, &etcdpb.Command{Announce: self}, 0)
	if err == nil && r.Failure != etcdpb.Failure_SUCCESS {
		sp.cfg.Logger.Warn("cannot add this node to the member list of a keyspace", "keyspace", string(sp.name), "error", failureError(r.Failure))
	}
	return err
}

// member returns this node without client URLs.
func (s *Server) member() *etcdpb.Member {
	return &etcdpb.Member{ID: s.cfg.Node, Name: fmt.Sprint("node-", s.cfg.Node), PeerURLs: []string{s.cfg.PeerURL}}
}

// self returns how this node appears to clients.
func (sp *space) self() *etcdpb.Member {
	m := sp.member()
	for _, a := range sp.listeners {
		if a.served() && !slices.Contains(m.ClientURLs, a.URL) {
			m.ClientURLs = append(m.ClientURLs, a.URL)
		}
	}
	// A client on another machine would look for a loopback address on its own.
	if routable := slices.DeleteFunc(slices.Clone(m.ClientURLs), isLoopback); len(routable) > 0 {
		m.ClientURLs = routable
	}
	return m
}

func isLoopback(url string) bool {
	host := BindingOf("", url).Host
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// isPeer reports whether a member is another node that still belongs to the cluster.
func (s *Server) isPeer(m *etcdpb.Member) bool {
	return m.ID != s.cfg.Node && s.cfg.IsMember != nil && s.cfg.IsMember(m.ID)
}

// memberList is public, because Patroni asks for it before it logs in. As in etcd, its header has
// no revision.
func (c *call) memberList(ctx context.Context, req *etcdpb.MemberListRequest) (*etcdpb.MemberListResponse, error) {
	announced, err := c.announced(ctx, req.Linearizable)
	if err != nil {
		return nil, err
	}
	members := []*etcdpb.Member{c.self()}
	for _, m := range announced {
		if c.isPeer(m) && len(m.ClientURLs) > 0 {
			members = append(members, proto.CloneOf(m))
		}
	}
	if !c.port.Client(ctx).Trusted {
		for _, m := range members {
			useTLS(m)
		}
	}
	slices.SortFunc(members, func(a, b *etcdpb.Member) int { return cmp.Compare(a.ID, b.ID) })
	return &etcdpb.MemberListResponse{Header: c.header(0), Members: members}, nil
}

// announced returns the stored member list, which must not be modified.
func (c *call) announced(ctx context.Context, linearizable bool) ([]*etcdpb.Member, error) {
	query := &etcdpb.Query{Members: true}
	if linearizable {
		r, err := c.read(ctx, query, c.anyKey(auth.Data))
		return r.GetMembers(), err
	}
	r, err := c.inspect(ctx, query)
	if err == nil && r.node == 0 && len(r.Members) == 0 {
		return nil, errNoLeader // A list of this node alone would make its clients forget the others.
	}
	return r.GetMembers(), err
}

// useTLS changes the URLs of a member for a client that uses TLS. While a cluster is being made
// secure, its nodes accept both schemes, and announce the one that all clients can use.
func useTLS(m *etcdpb.Member) {
	if len(m.PeerURLs) > 0 && strings.HasPrefix(m.PeerURLs[0], "https://") {
		return
	}
	for i, url := range m.ClientURLs {
		m.ClientURLs[i] = strings.Replace(url, "http://", "https://", 1)
	}
}
