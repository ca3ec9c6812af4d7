package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// recheckPause is the least pause before a refused address is verified again. The mistake may be on
// the other node.
const recheckPause = 2 * time.Second

// address is a listener, with the result of its verification (GATE-5).
type address struct {
	Keyspace
	// judged ends with the first verdict. refusal is nil unless the last one has found a mistake.
	judged  context.Context
	judge   context.CancelFunc
	refusal atomic.Pointer[string]
	// claimed is set once this run may have put the address into the member list. It belongs to the
	// goroutine that announces.
	claimed bool
}

func (s *Server) newAddress(k Keyspace) *address {
	a := &address{Keyspace: k}
	a.judged, a.judge = context.WithCancel(context.Background())
	if k.Mistake != "" {
		s.refuse(a, k.Mistake)
	}
	if k.Verified == nil {
		a.judge()
	}
	return a
}

func (s *Server) refuse(a *address, mistake string) {
	if a.refusal.Swap(&mistake) == nil {
		s.cfg.Logger.Error("refusing etcd clients: "+mistake, "keyspace", a.Name, "url", a.URL)
	}
}

func (a *address) served() bool { return a.judged.Err() != nil && a.refusal.Load() == nil }

// Refusal returns why an element of Config.Keyspaces is not served, or "".
func (s *Server) Refusal(index int) string {
	if refusal := s.addresses[index].refusal.Load(); refusal != nil {
		return *refusal
	}
	return ""
}

var errUnverified = etcdError(codes.Unavailable,
	"this address is new, and is served once all partitions have been asked for their keyspaces: check `holdfast cluster status`")

// awaitVerdict delays a call until its address has been verified or refused.
func (c *call) awaitVerdict(ctx context.Context, a *address) error {
	if a.judged.Err() != nil {
		return nil
	}
	// If the keyspace itself cannot be read, the client gets the usual error.
	if _, err := c.readPart(ctx, &etcdpb.Query{Summary: true}, c.anyKey(auth.Data)); err != nil {
		return err
	}
	sleep.Wake(c.wanted)
	select {
	case <-a.judged.Done():
		return nil
	case <-c.stopping.Done():
		return errStopped
	case <-ctx.Done():
	case <-time.After(requestTimeout):
	}
	return errUnverified
}

// verifyAddresses verifies those that are not served yet, and reports whether it has refused any.
func (sp *space) verifyAddresses() (refused bool, err error) {
	for _, a := range sp.listeners {
		if a.Verified == nil || a.served() {
			continue
		}
		mistake, err := sp.findMistake(a)
		switch {
		case err != nil:
			return refused, err
		case mistake == "":
			a.Verified()
			a.refusal.Store(nil)
		default:
			refused = true
			sp.refuse(a, mistake)
		}
		a.judge()
	}
	return refused, nil
}

// findMistake returns why an address must not be served, or "". A keyspace is created by use,
// because released start commands rely on that, so a mistyped name has to be detected instead. The
// evidence is in the member lists, which older versions write too, and which include nodes that are
// down.
func (sp *space) findMistake(a *address) (string, error) {
	if a.Guessed {
		r, err := sp.send(sp.stopping, &etcdpb.Query{Summary: true}, 0)
		if err != nil {
			return "", err
		}
		if s := r.Summaries[0]; s.Keys == 0 && s.Leases == 0 && s.HistoryBytes == 0 {
			return fmt.Sprintf("in --etcd-listen, the address %s has no name, and would serve the empty keyspace %q and not the one before it: "+
				"put NAME= before each address", a.Listener.Addr(), a.Name), nil
		}
	}
	if !a.claimed {
		// Older versions have recorded their addresses only in the member list.
		announced := map[uint64][]Binding{}
		if err := sp.readBindings(a.Name, announced); err != nil {
			return "", err
		}
		if BindingOf(a.Name, a.URL).Among(announced[sp.cfg.Node]) {
			return "", nil
		}
	}
	if mistake, err := sp.findRival(a); mistake != "" || err != nil {
		return mistake, err
	}
	// Two nodes may get here at the same time. Each claims its port before it looks again, so at least
	// one sees the other. Its next announcement then withdraws its claim.
	claim := sp.self()
	claim.ClientURLs = append(claim.ClientURLs, a.URL)
	a.claimed = true
	if err := sp.announce(claim); err != nil {
		return "", err
	}
	return sp.findRival(a)
}

// findRival describes a node that has announced another keyspace at the port number of an address.
func (sp *space) findRival(a *address) (string, error) {
	names, err := sp.listKeyspaces()
	if err != nil {
		return "", err
	}
	own := BindingOf(a.Name, a.URL)
	announced := map[uint64][]Binding{}
	for _, name := range names {
		// A node with several IP addresses can have several keyspaces at one port number.
		beside := func(k Keyspace) bool { return k.Name == name && BindingOf(name, k.URL).Port == own.Port }
		if name != a.Name && slices.ContainsFunc(sp.cfg.Keyspaces, beside) {
			continue
		}
		if err := sp.readBindings(name, announced); err != nil {
			return "", err
		}
	}
	for _, node := range slices.Sorted(maps.Keys(announced)) {
		if rival := own.Rival(announced[node]); rival != "" {
			return fmt.Sprintf("node %d would serve keyspace %q at port %s, where node %d has served keyspace %q: %s",
				sp.cfg.Node, a.Name, own.Port, node, rival, BindingOf(a.Name, a.Listener.Addr().String()).Advice()), nil
		}
	}
	return "", nil
}

// readBindings adds the member list of a keyspace to the bindings of each node.
func (s *Server) readBindings(name string, byNode map[uint64][]Binding) error {
	op, err := operation([]byte(name), &etcdpb.Query{Members: true})
	if err != nil {
		return err
	}
	r, err := s.do(s.stopping, op)
	for _, m := range r.GetMembers() {
		for _, url := range m.ClientURLs {
			byNode[m.ID] = append(byNode[m.ID], BindingOf(name, url))
		}
	}
	return err
}

// listKeyspaces returns the names of the keyspaces of all partitions.
func (s *Server) listKeyspaces() (names []string, err error) {
	c, err := s.cfg.Service.Client()
	if err != nil {
		return nil, err
	}
	layout, err := c.Layout(s.stopping)
	if err != nil {
		return nil, err
	}
	for _, key := range layout.KeyOfEachPartition() {
		r, err := s.do(s.stopping, client.Op{Kind: core.KeyspaceRead, Key: key, Limit: -1})
		if err != nil {
			return nil, err
		}
		for _, summary := range r.Summaries {
			names = append(names, summary.Name)
		}
	}
	return names, nil
}
