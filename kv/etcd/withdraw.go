package etcd

import (
	"slices"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// withdrawReassigned removes the confirmed addresses from the member lists of the keyspaces that
// they have served before. Those lists would send their clients to the wrong keyspace.
//
// Other old announcements are left to lapse, because new addresses are verified against them.
func (s *Server) withdrawReassigned() {
	var confirmed []Binding
	for _, a := range s.addresses {
		if a.Confirmed {
			confirmed = append(confirmed, BindingOf(a.Name, a.URL), BindingOf(a.Name, a.Listener.Addr().String()))
		}
	}
	for len(confirmed) > 0 && s.withdrawRivals(confirmed) != nil {
		if !sleep.For(s.stopping, announcePause) {
			return
		}
	}
}

// withdrawRivals replaces each announcement of this node that contradicts the bindings.
func (s *Server) withdrawRivals(confirmed []Binding) error {
	names, err := s.listKeyspaces()
	if err != nil {
		return err
	}
	for _, name := range names {
		announced := map[uint64][]Binding{}
		if err := s.readBindings(name, announced); err != nil {
			return err
		}
		if !slices.ContainsFunc(announced[s.cfg.Node], func(b Binding) bool { return b.Rival(confirmed) != "" }) {
			continue
		}
		if err := s.withdraw(name); err != nil {
			return err
		}
	}
	return nil
}

// withdraw removes the former addresses of this node from the member list of a keyspace.
func (s *Server) withdraw(name string) error {
	for _, sp := range s.spaces {
		if string(sp.name) == name {
			// An announcement from here could overwrite a claim that the keyspace is verifying.
			sp.outdated.Store(true)
			sleep.Wake(sp.wanted)
			return nil
		}
	}
	op, err := operation([]byte(name), &etcdpb.Command{Announce: s.member()})
	if err != nil {
		return err
	}
	_, err = s.do(s.stopping, op)
	return err
}
