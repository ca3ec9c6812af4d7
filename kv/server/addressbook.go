package server

import (
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/peer"
)

// addressBook tracks the addresses of the cluster's members. It passes changes to the transport
// immediately, and saves them in the data directory soon afterwards, so that the node finds its
// cluster even if its log is damaged and its --peers are out of date. It also saves the newest run
// of each peer, which distinguishes a peer from copies of its data.
type addressBook struct {
	fs    env.FS
	dir   *datadir.Dir
	peers *peer.Transport
	log   *slog.Logger
	// wake has a token when there is something to write.
	wake chan struct{}
	ends chan struct{}

	mu   sync.Mutex
	next map[env.NodeID]string
	once sync.Once
}

// progressEvery is how often the progress of the peers' logs is saved.
const progressEvery = time.Minute

func newAddressBook(fs env.FS, dir *datadir.Dir, peers *peer.Transport, log *slog.Logger) *addressBook {
	return &addressBook{fs: fs, dir: dir, peers: peers, log: log, wake: make(chan struct{}, 1), ends: make(chan struct{})}
}

// changed is called on the loop with the members' addresses, and does not wait for the disk. A
// member without an address keeps its previous one.
func (b *addressBook) changed(addresses map[env.NodeID]string) {
	known := b.peers.Addresses()
	addresses = maps.Clone(addresses)
	for id, address := range addresses {
		if address != "" {
			continue
		}
		addresses[id] = known[id]
		if known[id] == "" {
			delete(addresses, id)
		}
	}
	b.peers.SetPeers(addresses)
	b.mu.Lock()
	b.next = addresses
	b.mu.Unlock()
	b.write()
}

// write asks run to save the current state soon. It may be called from any goroutine.
func (b *addressBook) write() { sleep.Wake(b.wake) }

// run saves the newest addresses until end is called, and then once more.
func (b *addressBook) run() {
	progress := time.NewTicker(progressEvery)
	defer progress.Stop()
	for open := true; open; {
		select {
		case <-b.wake:
		case <-progress.C:
		case <-b.ends:
			open = false
		}
		b.mu.Lock()
		next := b.next
		b.next = nil
		b.mu.Unlock()
		if next != nil {
			if err := datadir.WritePeers(b.fs, b.dir.Path(), next); err != nil {
				b.log.Warn("cannot save the members' addresses", "dir", b.dir.Path(), "error", err)
			}
		}
		if err := datadir.WritePeerRuns(b.fs, b.dir.Path(), b.peers.PeerRuns()); err != nil {
			b.log.Warn("cannot save the runs of the peers", "dir", b.dir.Path(), "error", err)
		}
	}
}

// end makes run return.
func (b *addressBook) end() { b.once.Do(func() { close(b.ends) }) }

// knownAddresses returns the addresses to start with: the saved ones, which come from the cluster,
// and the configured ones for other nodes. Where both differ the transport tries both.
func (s *Server) knownAddresses() map[env.NodeID]string {
	addresses := maps.Clone(s.cfg.Members)
	written, err := datadir.ReadPeers(s.cfg.FS, s.dir.Path())
	if err != nil {
		s.log.Warn("cannot read the saved addresses of the members, using only the configured ones",
			"dir", s.dir.Path(), "error", err)
	}
	maps.Copy(addresses, written)
	addresses[s.cfg.Node] = s.cfg.Members[s.cfg.Node]
	return addresses
}
