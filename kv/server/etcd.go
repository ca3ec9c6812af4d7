package server

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/service"
	"github.com/holdfastdb/holdfast/raft"
)

// Keyspace is an address at which a node serves a keyspace to etcd's clients.
type Keyspace struct {
	// Name must be valid (keyspace.CheckName). Address is where to listen; see CheckEtcdAddress.
	Name, Address string
	// URL is what the member list says about this node. "" derives it from Address.
	URL string
	// TLSDir has the certificate of the port and the CAs of its clients, which can use nothing but
	// this keyspace. "" means that the port uses Config.TLSDir.
	TLSDir string
	// RequireCertificate is described in etcd.Keyspace. It needs TLSDir.
	RequireCertificate bool
	// Confirmed serves the keyspace even if the address has served another one, or if other nodes
	// serve another one at its port number.
	Confirmed bool
	// Guessed is described in etcd.Keyspace.
	Guessed bool
}

// CheckEtcdAddress is like CheckRedisAddress, for the port of a keyspace.
func CheckEtcdAddress(address string, hasTLS, insecure bool) error {
	return checkClientAddress("etcd", address, hasTLS, insecure)
}

func (s *Server) listenForEtcd() error {
	if err := s.cfg.EtcdRequests.Check(); err != nil {
		return err
	}
	for _, k := range s.cfg.Etcd {
		if err := cmp.Or(keyspace.CheckName(k.Name), CheckEtcdAddress(k.Address, s.secure != nil || k.TLSDir != "", s.cfg.Insecure)); err != nil {
			return err
		}
		l, err := s.cfg.listen(k.Address)
		if err != nil {
			return err
		}
		s.keyspaces = append(s.keyspaces, etcd.Keyspace{
			Name: k.Name, Listener: l, URL: cmp.Or(k.URL, s.urlOf(k, l)), Guessed: k.Guessed,
			Secure: s.etcdSecure[k.Name], RequireCertificate: k.RequireCertificate,
		})
	}
	return nil
}

// urlOf returns the URL of a listener. If it listens on all addresses, the URL has the host under
// which the other nodes know this one.
func (s *Server) urlOf(k Keyspace, l net.Listener) string {
	// All three addresses have been checked.
	host, _, _ := net.SplitHostPort(k.Address)
	_, port, _ := net.SplitHostPort(l.Addr().String())
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(s.cfg.Members[s.cfg.Node])
	}
	if k.TLSDir != "" {
		return "https://" + net.JoinHostPort(host, port)
	}
	return s.scheme() + net.JoinHostPort(host, port)
}

// scheme returns the scheme that all clients of the node can use.
func (s *Server) scheme() string {
	if s.requiresTLS() {
		return "https://"
	}
	return "http://"
}

// serveEtcd starts the service for etcd's clients, which is a client of this node.
func (s *Server) serveEtcd(metrics *service.Metrics) {
	if len(s.keyspaces) == 0 {
		return
	}
	s.etcd = etcd.Start(etcd.Config{
		Keyspaces: s.keyspaces, Service: s.service, Node: uint64(s.cfg.Node), Cluster: s.cfg.ClusterName,
		PeerURL:          s.scheme() + s.cfg.Members[s.cfg.Node],
		IsMember:         func(node uint64) bool { return s.peers.IsMember(env.NodeID(node)) },
		ProgressInterval: s.cfg.EtcdProgressInterval, MaxConns: s.cfg.files().etcd, Requests: s.cfg.EtcdRequests,
		AskNode: s.kv.ReadLocally, ReadLocal: s.readLocalKeyspace, OpenReplica: s.openKeyspaceReplica,
		NoSpace: s.keyspaceLacksSpace, Scratch: s.scratch(), Limits: s.cfg.etcdLimits(),
		LogSyncs: s.host.lanes[env.LaneWAL].seconds.(prometheus.Metric),
		Applies:  s.host.lanes[env.LaneApply].seconds.(prometheus.Metric),
		Secure:   s.secure, Guard: s.etcdGuard, Level: s.followLevel(), Diversion: s.diversion, Metrics: metrics, Logger: s.log,
	})
	s.registry.MustRegister(clientMemory("etcd", s.etcd.HeldBytes), s.etcd.Collector())
	for _, k := range s.keyspaces {
		s.log.Info("serving etcd clients", "keyspace", k.Name, "address", k.Listener.Addr().String(), "url", k.URL)
	}
}

// EtcdAddr returns the address at which a keyspace is served, or "" if it is not.
func (s *Server) EtcdAddr(name string) string {
	for _, k := range s.keyspaces {
		if k.Name == name {
			return k.Listener.Addr().String()
		}
	}
	return ""
}

// closeEtcdListeners closes the ports of the keyspaces if nothing served them.
func (s *Server) closeEtcdListeners() {
	if s.etcd != nil {
		return
	}
	for _, k := range s.keyspaces {
		_ = k.Listener.Close() // nothing was served on it
	}
}

// groupOfKeyspace returns the partition of a keyspace. It must be called on the loop.
func (s *Server) groupOfKeyspace(name []byte) raft.GroupID {
	if t := s.node.Table(); t != nil && t.Cluster.Partitions > 0 {
		return raft.GroupID(t.Cluster.Partition(name))
	}
	return node.TheGroup
}

// storedKeyspaces returns the keyspaces in this node's replica of a keyspace's partition, as they
// are now. The caller must call release, unless there is no replica, for which it returns nil.
func (s *Server) storedKeyspaces(ctx context.Context, name []byte) (_ *machine.StoredKeyspaces, release func(), _ error) {
	var partition raft.GroupID
	if err := s.loop.Call(ctx, func() { partition = s.groupOfKeyspace(name) }); err != nil {
		return nil, nil, err
	}
	snapshot, err := s.engine.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	stored, err := machine.ReadKeyspaces(snapshot, partition)
	if err != nil || stored.Index == 0 {
		return nil, nil, errors.Join(err, snapshot.Close())
	}
	return &stored, func() {
		if err := snapshot.Close(); err != nil {
			s.log.Warn("cannot close a snapshot of the engine", "error", err)
		}
	}, nil
}

// openKeyspaceReplica is etcd.Config.OpenReplica.
func (s *Server) openKeyspaceReplica(ctx context.Context, name []byte) (*etcd.Replica, error) {
	stored, release, err := s.storedKeyspaces(ctx, name)
	if stored == nil {
		return nil, err
	}
	return &etcd.Replica{Contents: stored.Contents(name), Index: stored.Index, Close: release}, nil
}

// readLocalKeyspace is etcd.Config.ReadLocal.
func (s *Server) readLocalKeyspace(ctx context.Context, name []byte, query *etcdpb.Query) (*etcdpb.Reply, error) {
	stored, release, err := s.storedKeyspaces(ctx, name)
	if stored == nil {
		return nil, err
	}
	defer release()
	encoded, err := proto.Marshal(query)
	if err != nil {
		return nil, err
	}
	encoded, _, err = stored.Query(name, encoded, keyspace.Now{})
	if err != nil {
		return nil, err
	}
	reply := &etcdpb.Reply{}
	return reply, proto.Unmarshal(encoded, reply)
}
