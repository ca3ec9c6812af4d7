package maelstrom

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/attack/driver/wire"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/checker/events"
)

// The environment variables of a node.
const (
	// DataDirVariable names a directory that outlasts restarts, and that is subject to power loss.
	DataDirVariable = "HOLDFAST_DATA_DIR"
	// WorkloadVariable has the name of the workload.
	WorkloadVariable = "HOLDFAST_WORKLOAD"
)

// proc is one process of a node, from its start to its end.
type proc struct {
	id    uint64
	box   *mailbox
	init  awaitReply
	group *process.Group
	// stdin and stdout are our ends of the pipes.
	stdin, stdout *os.File
	// ready is closed when clients may send requests (MAEL-1), and gone when the process has ended
	// and its last message has been routed.
	ready, gone chan struct{}
	// alive ends together with gone, or when the protocol is broken.
	alive context.Context
	// initialized is set once init has been answered.
	initialized atomic.Bool
	// doom names the fault that is about to kill the process. The lock of the system guards it.
	doom string
}

// awaited returns the type of the message that keeps the process from being ready.
func (p *proc) awaited() string {
	if p.initialized.Load() {
		return "topology"
	}
	return "init"
}

func (p *proc) closePipes() { closeAll(p.stdin, p.stdout) }

// closeAll closes files whose errors say nothing, since we write only to pipes.
func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close()
	}
}

// prepare connects the next process of a node to the network.
func (s *system) prepare(id uint64) *proc {
	p := &proc{id: id, box: newMailbox(), ready: make(chan struct{}), gone: make(chan struct{})}
	p.init = s.router.attach(id, p.box)
	return p
}

func (s *system) spawn(p *proc) error {
	stdin, ourStdin, err1 := os.Pipe()
	ourStdout, stdout, err2 := os.Pipe()
	defer closeAll(stdin, stdout)
	p.stdin, p.stdout = ourStdin, ourStdout
	var stderr io.Writer = s.logs[p.id]
	shown := &lineWriter{show: func(line string) { s.log(s.Nodes.name(p.id) + ": " + line) }}
	if s.LogStderr {
		stderr = io.MultiWriter(stderr, shown)
	}
	err := errors.Join(err1, err2)
	if err == nil {
		p.group, err = process.Spawn(process.Command{
			Argv:  append([]string{s.Bin}, s.Args...),
			Env:   append(os.Environ(), DataDirVariable+"="+s.dataDir(p.id), WorkloadVariable+"="+s.Workload),
			Stdin: stdin, Stdout: stdout, Stderr: stderr, Disk: s.disks[p.id], Janitor: s.janitor,
		})
	}
	if err != nil {
		p.closePipes()
		p.box.close()
		return fmt.Errorf("cannot start %s: %w", s.Nodes.name(p.id), err)
	}
	var end context.CancelFunc
	p.alive, end = context.WithCancel(s.broken)
	s.mu.Lock()
	s.procs[p.id] = p
	s.mu.Unlock()
	s.course.Add(events.Event{Kind: events.Up, Node: int(p.id)})

	s.workers.Go(func() { s.feed(p) })
	s.workers.Go(func() { s.greet(p) })
	s.workers.Go(func() { s.watch(p) })
	s.workers.Go(func() {
		s.listen(p)
		<-p.group.Done()
		shown.flush()
		end()
		p.closePipes()
		close(p.gone)
	})
	return nil
}

// feed writes the messages for a process to its standard input.
func (s *system) feed(p *proc) {
	defer p.box.close()
	for l := p.box.take(); l != nil; l = p.box.take() {
		s.router.traced("recv", l.message)
		if _, err := p.stdin.Write(append(encode(l.message), '\n')); err != nil {
			return
		}
	}
}

// listen routes the messages that a process prints. It ignores an incomplete last line, which a
// kill can cause.
func (s *system) listen(p *proc) {
	for lines := wire.NewReader(p.stdout); ; {
		line, err := lines.Line()
		if errors.Is(err, wire.ErrLineTooLong) {
			s.breakBy(s.blame(p.id, "printed too much: %v", err))
		}
		if err != nil {
			return
		}
		m, err := parseMessage(line)
		if err == nil {
			err = s.router.route(p.id, p.box, m)
		}
		if err != nil && s.broken.Err() == nil {
			s.breakBy(s.blame(p.id, "printed a line that %v:\n  %s", err, excerpt(line)))
		}
	}
}

// greet waits for the answer to init, and then sends the topology if the workload has one.
func (s *system) greet(p *proc) {
	answered := func(wait awaitReply) bool {
		reply, err := wait(p.alive)
		if err != nil {
			return false
		}
		if err = wire.Check(p.awaited(), reply.Body); err != nil {
			s.breakBy(s.blame(p.id, "did not accept %s: %s", p.awaited(), excerpt(err.Error())))
		}
		return err == nil
	}
	if !answered(p.init) {
		return
	}
	p.initialized.Store(true)
	if s.Workload == "broadcast" {
		if !answered(s.router.request(0, p.id, p.box, fields{"type": "topology", "topology": neighbors(s.Topology, s.Nodes)})) {
			return
		}
	}
	if d := s.disks[p.id]; d != nil {
		d.Serving()
	}
	p.box.admitPeers()
	close(p.ready)
}

// watch waits for the end of a process, and marks its node as down. The end counts as an exit
// unless a fault has caused it (MAEL-7). Further calls do nothing.
func (s *system) watch(p *proc) {
	<-p.group.Done()
	p.box.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.procs[p.id] != p {
		return
	}
	delete(s.procs, p.id)
	how := p.doom
	if how == "" || !p.group.Killed() {
		how = p.group.Status()
		s.exits = append(s.exits, process.Exit{Node: p.id, Status: how, Output: s.Output(p.id)})
	}
	s.course.Add(events.Event{Kind: events.Down, Node: int(p.id), Name: how})
}
