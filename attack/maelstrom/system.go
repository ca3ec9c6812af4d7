package maelstrom

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// system is the nodes of a run with their network. It implements engine.System, nemesis.Nodes and
// nemesis.Power.
type system struct {
	*Options
	dir    string
	course *course.Course
	router *router
	// log is set by Begin, before any message is sent.
	log func(string)
	// broken ends when a node has broken the protocol, with the reason as its cause (MAEL-5).
	broken  context.Context
	breakBy context.CancelCauseFunc
	// janitor removes the data directories if this process is killed.
	janitor *process.Janitor
	// logs does not change once a process has started.
	logs map[uint64]*process.Log
	// workers are the goroutines of all processes.
	workers sync.WaitGroup

	mu    sync.Mutex
	procs map[uint64]*proc
	disks map[uint64]*disk.Disk
	exits []process.Exit
}

func newSystem(o *Options, dir string) *system {
	s := &system{
		Options: o, dir: dir, course: course.New(),
		logs: map[uint64]*process.Log{}, procs: map[uint64]*proc{}, disks: map[uint64]*disk.Disk{},
	}
	s.broken, s.breakBy = context.WithCancelCause(context.Background())
	s.router = newRouter(o, func(event string, m message) {
		if event == "send" && o.LogSend || event == "recv" && o.LogReceive {
			s.log(fmt.Sprintf("%s %s -> %s %s", event, m.Src, m.Dest, excerpt(m.Body)))
		}
	})
	return s
}

func (s *system) dataDir(id uint64) string { return filepath.Join(s.dir, "data", s.Nodes.name(id)) }

// nodeError is an error that a node has caused. Run adds the node's last output when the node has
// ended, since some of it may still be in the pipe when the error occurs.
type nodeError struct {
	id   uint64
	text string
}

func (e *nodeError) Error() string { return e.text }

// blame returns a fatal error about a node.
func (s *system) blame(id uint64, format string, args ...any) error {
	return &driver.FatalError{Err: &nodeError{id, s.Nodes.name(id) + " " + fmt.Sprintf(format, args...)}}
}

// Begin starts all nodes, and waits until they have answered init.
func (s *system) Begin(ctx context.Context, log func(string)) error {
	s.log = log
	s.log(fmt.Sprintf("starting %s as %s; node 1 is %s", filepath.Base(s.Bin), strings.Join(s.Nodes, ", "), s.Nodes[0]))
	var err error
	if s.janitor, err = process.NewJanitor(filepath.Join(s.dir, "data")); err != nil {
		return err
	}
	// All mailboxes exist before any process does, so that no early message to a peer is lost.
	var procs []*proc
	for _, id := range s.Members() {
		if err := os.MkdirAll(s.dataDir(id), 0o755); err != nil {
			return err
		}
		output, err := process.CreateLog(filepath.Join(s.dir, s.Nodes.name(id)+".log"))
		if err != nil {
			return err
		}
		s.logs[id] = output
		if slices.Contains(s.Nemesis, string(nemesis.PowerLoss)) {
			d, err := disk.New(s.dataDir(id), disk.Options{Seed: s.Seed + id})
			if err != nil {
				return fmt.Errorf("cannot simulate power loss: %w", err)
			}
			s.disks[id] = d
		}
		procs = append(procs, s.prepare(id))
	}
	for _, p := range procs {
		if err := s.spawn(p); err != nil {
			return err
		}
	}
	for _, p := range procs {
		if err := s.awaitReady(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

func (s *system) awaitReady(ctx context.Context, p *proc) error {
	select {
	case <-p.ready:
		return nil
	case <-s.broken.Done():
		return context.Cause(s.broken)
	case <-p.gone:
		if s.broken.Err() != nil {
			return context.Cause(s.broken)
		}
		return s.blame(p.id, "exited before it answered %s (%s)", p.awaited(), p.group.Status())
	case <-ctx.Done():
		return s.blame(p.id, `did not answer %s within %v; it must reply with "%[1]s_ok" and "in_reply_to" on one line, and flush standard output`,
			p.awaited(), s.Ready)
	}
}

func (s *system) Target() nemesis.Target {
	return nemesis.Target{Nodes: s, Network: s.router, Power: s}
}

func (s *system) Env(client int) driver.Env {
	env := driver.Env{Dir: s.dir}
	for id := 1; id <= len(s.Nodes); id++ {
		env.Nodes = append(env.Nodes, driver.Node{ID: id})
	}
	env.Node = env.Nodes[(client-1)%len(s.Nodes)]
	return env
}

func (s *system) Exits() []process.Exit {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.exits)
}

func (s *system) Output(id uint64) string {
	if output := s.logs[id]; output != nil {
		return output.Tail()
	}
	return ""
}

func (s *system) Observed() (c verdict.Case) {
	t := s.router.counts()
	c.Evidence.Add("messages from and to clients", t.clients)
	c.Evidence.Add("messages between nodes", t.peers)
	c.Evidence.Add("messages from and to services", t.services)
	c.Evidence.Add("messages dropped by partitions", t.partitioned)
	c.Evidence.Add("messages dropped by full queues", t.overflowed)
	return c
}

func (s *system) Close(keep bool) (err error) {
	for _, id := range s.Running() {
		if p := s.condemn(id, "killed"); p != nil {
			err = errors.Join(err, p.group.Kill())
		}
	}
	s.workers.Wait()
	s.router.close()
	for _, output := range s.logs {
		err = errors.Join(err, output.Close())
	}
	for _, d := range s.disks {
		d.Close()
	}
	if !keep {
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, "data")))
	}
	if s.janitor != nil {
		s.janitor.Dismiss()
	}
	return err
}

func (s *system) Members() (ids []uint64) {
	for id := range s.Nodes {
		ids = append(ids, uint64(id+1))
	}
	return ids
}

func (s *system) Running() []uint64 {
	return slices.DeleteFunc(s.Members(), func(id uint64) bool { return s.running(id) == nil })
}

func (s *system) running(id uint64) *proc {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.procs[id]
}

// condemn announces that a fault is about to kill a node, and returns its process. It returns nil
// if the node is down, or if its process has already ended by itself.
func (s *system) condemn(id uint64, doom string) *proc {
	p := s.running(id)
	if p == nil {
		return nil
	}
	if p.group.Ended() {
		s.watch(p)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p.doom = doom
	return p
}

func (s *system) Start(_ context.Context, id uint64) error {
	if s.running(id) != nil {
		return fmt.Errorf("%s is running", s.Nodes.name(id))
	}
	return s.spawn(s.prepare(id))
}

func (s *system) Kill(_ context.Context, id uint64) error {
	p := s.condemn(id, "killed")
	if p == nil {
		return fmt.Errorf("%s is down", s.Nodes.name(id))
	}
	err := p.group.Kill()
	s.watch(p)
	return err
}

func (s *system) Pause(ctx context.Context, id uint64) error {
	return s.signal(id, events.Pause, func(g *process.Group) error { return g.Pause(ctx) })
}

func (s *system) Resume(ctx context.Context, id uint64) error {
	return s.signal(id, events.Resume, func(g *process.Group) error { return g.Resume(ctx) })
}

func (s *system) signal(id uint64, kind events.Kind, send func(*process.Group) error) error {
	p := s.running(id)
	if p == nil {
		return fmt.Errorf("%s is down", s.Nodes.name(id))
	}
	if err := send(p.group); err != nil {
		return err
	}
	s.course.Add(events.Event{Kind: kind, Node: int(id)})
	return nil
}

func (s *system) LosePower(ctx context.Context, ids ...uint64) ([]process.PowerLoss, error) {
	var nodes []process.Powered
	var procs []*proc
	for _, id := range ids {
		node := process.Powered{ID: id, Disk: s.disks[id]}
		if p := s.condemn(id, "power loss"); p != nil {
			node.Group, procs = p.group, append(procs, p)
		}
		nodes = append(nodes, node)
	}
	losses, err := process.LosePower(ctx, nodes...)
	for _, p := range procs {
		if p.group.Ended() {
			s.watch(p)
		}
	}
	return losses, err
}
