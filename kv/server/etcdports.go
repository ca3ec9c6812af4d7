package server

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// etcdPorts keeps the record of which keyspace the node serves at each address (GATE-5).
type etcdPorts struct {
	// current is in the order of Config.Etcd. It does not change once the node serves.
	current []datadir.Served

	// saving is taken while recorded is changed and saved. It is no mutex, since a save can wait for
	// a slow disk, and virtual time stands still while a goroutine waits for a mutex.
	saving chan struct{}
	// recorded also has the ports that are no longer served, because they may still have clients.
	recorded []datadir.Served
}

func listenBinding(s datadir.Served) etcd.Binding { return etcd.BindingOf(s.Keyspace, s.Address) }

func urlBinding(s datadir.Served) etcd.Binding { return etcd.BindingOf(s.Keyspace, s.URL) }

func bindingsOf(all []datadir.Served, of func(datadir.Served) etcd.Binding) (bindings []etcd.Binding) {
	for _, s := range all {
		bindings = append(bindings, of(s))
	}
	return bindings
}

// find returns the place of the record with the keyspace and the port numbers of s, or -1.
func (p *etcdPorts) find(s datadir.Served) int {
	return slices.IndexFunc(p.recorded, func(r datadir.Served) bool {
		return r.Keyspace == s.Keyspace && listenBinding(r).Port == listenBinding(s).Port && urlBinding(r).Port == urlBinding(s).Port
	})
}

// problem says how an address contradicts the record or the node's other addresses, or returns "".
func (p *etcdPorts) problem(s datadir.Served) string {
	const changed = "%s has served keyspace %q, and would now serve %q, in which its clients would not find their keys and locks"
	if rival := listenBinding(s).Rival(bindingsOf(p.recorded, listenBinding)); rival != "" {
		if !hasAddress(p.recorded, s.Address) {
			return fmt.Sprintf("%s is new, but "+changed, s.Address, "its port number", rival, s.Keyspace)
		}
		return fmt.Sprintf(changed, s.Address, rival, s.Keyspace)
	}
	if rival := urlBinding(s).Rival(bindingsOf(p.recorded, urlBinding)); rival != "" {
		return fmt.Sprintf(changed, s.URL, rival, s.Keyspace)
	}
	if rival := urlBinding(s).Rival(bindingsOf(p.current, listenBinding)); rival != "" && p.find(s) < 0 {
		return fmt.Sprintf("the member list would send the clients of keyspace %q to %s, but that port serves keyspace %q", s.Keyspace, s.URL, rival)
	}
	return ""
}

// record adds an address, in place of the records that it supersedes. An address that has only been
// removed keeps its record, so that it cannot return with the keyspace of its neighbor.
func (p *etcdPorts) record(s datadir.Served) {
	own := listenBinding(s)
	newAddress := !hasAddress(p.recorded, s.Address)
	newKeyspace := !own.Among(bindingsOf(p.recorded, listenBinding))
	p.recorded = slices.DeleteFunc(p.recorded, func(r datadir.Served) bool {
		switch {
		case r.Address == s.Address:
			return true
		case listenBinding(r).Port != own.Port, hasAddress(p.current, r.Address):
			return false
		case own.OnAllHosts(), r.URL == s.URL:
			return true // The clients of r now reach s.
		default:
			// The node has moved to another host, as a pod does at each restart.
			return newAddress && (newKeyspace || r.Keyspace == s.Keyspace)
		}
	})
	p.recorded = append(p.recorded, s)
}

func hasAddress(all []datadir.Served, address string) bool {
	return slices.ContainsFunc(all, func(s datadir.Served) bool { return s.Address == address })
}

// checkEtcdPorts compares the settings with the record, and has new addresses verified. A mistake
// closes only its port, because the cluster needs the node's replicas and its other keyspaces.
func (s *Server) checkEtcdPorts() {
	if len(s.keyspaces) == 0 {
		return
	}
	p := &s.etcdPorts
	p.saving = make(chan struct{}, 1)
	var err error
	if p.recorded, err = datadir.ReadServed(s.cfg.FS, s.dir.Path()); err != nil {
		s.log.Warn("cannot read which keyspaces this node has served, so the cluster is asked", "error", err)
	}
	for i, k := range s.cfg.Etcd {
		p.current = append(p.current, datadir.Served{Keyspace: k.Name, Address: k.Address, URL: s.keyspaces[i].URL, Confirmed: k.Confirmed})
	}
	var known []datadir.Served
	for i, served := range p.current {
		switch at := p.find(served); {
		case listenBinding(served).Port == "0": // No client knows the port yet.
		case served.Confirmed:
			known = append(known, served)
		case p.problem(served) != "":
			s.keyspaces[i].Mistake = p.problem(served) + ": " + listenBinding(served).Advice()
		case at >= 0:
			p.current[i].Confirmed = p.recorded[at].Confirmed
			known = append(known, p.current[i])
		default:
			s.keyspaces[i].Verified = func() { s.recordEtcdPort(served) }
		}
		s.keyspaces[i].Confirmed = p.current[i].Confirmed
	}
	for _, served := range known {
		s.recordEtcdPort(served)
	}
}

// recordEtcdPort records that an address is served, and saves the record.
func (s *Server) recordEtcdPort(served datadir.Served) {
	p := &s.etcdPorts
	p.saving <- struct{}{}
	defer func() { <-p.saving }()
	p.record(served)
	// A full disk must not close the port. Without the record, the next run asks the cluster again.
	if err := datadir.WriteServed(s.cfg.FS, s.dir.Path(), p.recorded); err != nil {
		s.log.Warn("cannot record which keyspaces this node serves", "error", err)
	}
}

// describeEtcdPorts adds the addresses of keyspaces to a status.
func (s *Server) describeEtcdPorts(st *kvpb.NodeStatus) {
	for i, served := range s.etcdPorts.current {
		st.EtcdPorts = append(st.EtcdPorts, &kvpb.EtcdPort{
			Keyspace: served.Keyspace, Url: validUTF8(served.URL), Refusal: s.etcd.Refusal(i), Confirmed: served.Confirmed,
			CertificateExpires: s.etcdCertificateExpires(served.Keyspace),
		})
	}
}

// etcdRefusal returns why a port refuses its clients, or "". The node is then not ready, which
// keeps a rolling update from taking the mistake to the other nodes.
func (s *Server) etcdRefusal() string {
	for i := range s.keyspaces {
		if refusal := s.etcd.Refusal(i); refusal != "" {
			return refusal
		}
	}
	return ""
}
