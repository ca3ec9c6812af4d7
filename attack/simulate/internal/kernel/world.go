//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/netswitch"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
)

// Config describes a World.
type Config struct {
	Plan  *plan.Plan
	Nodes int
	// Scratch is an empty directory for the files that nodes keep outside their data directories.
	Scratch string
	// Main is the program of all nodes. start counts the starts of that node.
	Main func(boot cluster.Boot, start int)
	// Abandon is called with the reason if the run meets a limit of the simulation (KERNEL-6). It
	// must not return.
	Abandon func(reason string)
}

// World is the hosts and the network of a run. It implements cluster.Machines. A program can have
// only one.
type World struct {
	cfg     Config
	physics *plan.Physics
	began   time.Time
	// hosts are in the order of their IDs. The first one runs the clients and the engine.
	hosts []*host
	// processes has all processes, living or dead, in the order of their starts.
	processes []*Process
	network
	stalls   stalls
	places   places
	findings findings
	// hash covers all bytes that were sent, and when.
	hash uint64
}

var _ cluster.Machines = (*World)(nil)

// host is a machine with an address, a clock, and at most one process.
type host struct {
	id      uint64
	address netip.Addr
	// process is nil while the node is down. off is set from a power loss until the next start.
	process *Process
	off     bool
	starts  int
	// root has the host's files outside its data directory.
	root string
	// modified has the time of the last write to each inode.
	modified map[uint64]time.Time
	// random is for the times of syncs.
	random *rand.Rand

	clockOffset time.Duration
	// shiftedReads counts the reads of a shifted clock by earlier processes.
	shiftedReads int64

	bound    map[binding]*socket
	lastPort uint16
}

// The streams of random numbers, of which each host or pair of hosts has its own.
const (
	streamSyncs = iota + 16
	streamLatency
	streamRetransmissions
	streamProcess
)

func (w *World) stream(purpose, a, b uint64) *rand.Rand {
	return rand.New(rand.NewPCG(w.cfg.Plan.Seed, purpose|a<<8|b<<16))
}

// New returns the World, and makes the caller a process on the host of the clients. That process
// has the files of the real machine, and the simulated network.
func New(cfg Config) (*World, error) {
	w := &World{cfg: cfg, physics: &cfg.Plan.Physics, began: time.Now(), network: newNetwork(), places: newPlaces(), findings: newFindings()}
	w.stalls.chooser = plan.NewStaller(cfg.Plan, cfg.Nodes)
	for id := range uint64(cfg.Nodes + 1) {
		w.hosts = append(w.hosts, &host{
			id: id, address: netswitch.NodeAddress(id), root: filepath.Join(cfg.Scratch, hostname(id)),
			modified: map[uint64]time.Time{}, random: w.stream(streamSyncs, id, 0), bound: map[binding]*socket{},
		})
	}
	w.hosts[relay.Outside].address = netswitch.ClientAddress(1)
	if err := w.createRoots(); err != nil {
		return nil, err
	}
	install(w)
	go w.watchLocks()
	w.newProcess(w.hosts[relay.Outside]).join()
	return w, nil
}

func hostname(id uint64) string {
	if id == relay.Outside {
		return "client"
	}
	return fmt.Sprint("n", id)
}

// createRoots gives each host its temporary directory, and the files that resolve names.
func (w *World) createRoots() error {
	names := "127.0.0.1 localhost\n"
	for _, h := range w.hosts {
		names += fmt.Sprintln(h.address, hostname(h.id))
	}
	for _, h := range w.hosts {
		for _, dir := range []string{"etc", "tmp"} {
			if err := os.MkdirAll(filepath.Join(h.root, dir), 0o755); err != nil {
				return err
			}
		}
		for name, text := range resolverFiles(names) {
			if err := os.WriteFile(filepath.Join(h.root, name), []byte(text), 0o644); err != nil {
				return err
			}
		}
	}
	return nil
}

// resolverFiles returns the files with which package net knows only the given hosts.
func resolverFiles(hosts string) map[string]string {
	return map[string]string{"/etc/hosts": hosts, "/etc/nsswitch.conf": "hosts: files\n", "/etc/resolv.conf": ""}
}

func (w *World) now() time.Duration { return time.Since(w.began) }

// Elapsed returns the virtual time since New.
func (w *World) Elapsed() time.Duration { return w.now() }

// Hash identifies the bytes that have been sent so far, and their times.
func (w *World) Hash() uint64 { return w.hash }

// InRealTime calls f outside the simulation, while virtual time stands still.
func (w *World) InRealTime(f func()) { outsideBubble(f) }

// ShiftClock implements cluster.Machines.
func (w *World) ShiftClock(id uint64, offset time.Duration) (reads int64) {
	h := w.hosts[id]
	h.clockOffset = offset
	if h.process == nil {
		return h.shiftedReads
	}
	h.process.ClockOffset = int64(offset)
	return h.shiftedReads + h.process.ShiftedReads
}

func (h *host) wallClock() time.Time { return time.Now().Add(h.clockOffset) }

// around draws a duration with a mean and a long tail.
func around(r *rand.Rand, mean time.Duration) time.Duration {
	return mean/2 + time.Duration(r.ExpFloat64()*float64(mean/2))
}
