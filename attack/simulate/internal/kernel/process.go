//go:build linux && (amd64 || arm64)

package kernel

import (
	"context"
	"fmt"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// Process is one life of a node. It implements process.Tree for the cluster, and handles the events
// that the runtime reports.
type Process struct {
	runtimeProcess
	world *World
	host  *host
	boot  cluster.Boot
	// start counts the starts of the host, up to this one.
	start int
	files
	subscriptions []subscription
	// losesPower is set if the process ends because its host loses power.
	losesPower bool
	// status is set before ended is closed.
	status syscall.WaitStatus
	ended  chan struct{}
	// busy counts the synchronizations at the time busyAt, and lateCalls the system calls after the
	// end.
	busy      int
	busyAt    time.Duration
	lateCalls int
}

// subscription is a call of signal.Notify. The signal 0 stands for all signals.
type subscription struct {
	channel chan<- os.Signal
	signal  syscall.Signal
}

func (w *World) newProcess(h *host) *Process {
	h.starts++
	p := &Process{world: w, host: h, start: h.starts, files: newFiles(), ended: make(chan struct{})}
	p.Kernel = p
	p.PID = 1000*h.starts + int(h.id)
	p.ClockOffset = int64(h.clockOffset)
	h.process = p
	w.processes = append(w.processes, p)
	return p
}

// join moves the calling goroutine to the process.
func (p *Process) join() {
	join(&p.runtimeProcess, p.world.stream(streamProcess, p.host.id, uint64(p.start)).Uint64())
}

// caller returns the process of the calling goroutine, or nil.
func caller() *Process {
	if p := current(); p != nil {
		return p.Kernel.(*Process)
	}
	return nil
}

func (p *Process) isNode() bool { return p.host.id != relay.Outside }

func (p *Process) String() string {
	if !p.isNode() {
		return "the clients"
	}
	return fmt.Sprintf("node %d (start %d)", p.host.id, p.start)
}

// Boot implements cluster.Machines.
func (w *World) Boot(boot cluster.Boot) process.Tree {
	enter()
	defer leave()
	h := w.hosts[boot.ID]
	p := w.newProcess(h)
	p.boot = boot
	if boot.Disk != nil {
		p.followed = boot.Disk.Rules()
	}
	if h.off {
		h.off = false
		w.reconnect(h)
	}
	go func() {
		pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(processLabel, p.String())))
		p.join()
		w.cfg.Main(boot, p.start)
		os.Exit(0)
	}()
	return p
}

// CutPower implements cluster.Machines.
func (w *World) CutPower(id uint64) {
	if p := w.hosts[id].process; p != nil {
		p.losesPower = true
	}
}

// end releases all that the process has, unless it has ended already (KERNEL-4).
func (p *Process) end(status syscall.WaitStatus) {
	if p.Dead {
		return
	}
	p.Dead, p.Paused, p.status = true, false, status
	p.busy = 0
	time.AfterFunc(time.Nanosecond, func() { p.Buried = true })
	h := p.host
	h.process, h.off = nil, p.losesPower
	h.shiftedReads += p.ShiftedReads
	for _, s := range p.world.openSockets() {
		if s.owner == p {
			s.close()
		}
	}
	p.releaseFiles()
	if p.boot.Disk != nil {
		p.boot.Disk.Exited()
	}
	close(p.ended)
	p.Wake()
}

// Main implements process.Tree. A simulated process has no handle.
func (p *Process) Main() *os.Process { return nil }

// Descendants implements process.Tree.
func (p *Process) Descendants() ([]int, error) { return nil, nil }

// Wait implements process.Tree.
func (p *Process) Wait() (syscall.WaitStatus, error) {
	<-p.ended
	return p.status, nil
}

// Kill implements process.Tree.
func (p *Process) Kill() {
	enter()
	defer leave()
	p.signal(syscall.SIGKILL)
}

// Terminate sends SIGTERM.
func (p *Process) Terminate() {
	enter()
	defer leave()
	p.signal(syscall.SIGTERM)
}

// Pause implements process.Tree (KERNEL-5).
func (p *Process) Pause(context.Context) error { return p.setPaused(true) }

// Resume implements process.Tree.
func (p *Process) Resume() error { return p.setPaused(false) }

func (p *Process) setPaused(paused bool) error {
	if p.Dead {
		return os.ErrProcessDone
	}
	p.Paused = paused
	p.Wake()
	return nil
}

// signal delivers a signal. As in any Go program, only a few of them end the process by default.
func (p *Process) signal(signal syscall.Signal) {
	handled := false
	for _, s := range p.subscriptions {
		if signal == syscall.SIGKILL || s.signal != signal && s.signal != 0 {
			continue
		}
		handled = true
		select {
		case s.channel <- signal:
		default:
		}
	}
	fatal := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGABRT}
	if !handled && slices.Contains(fatal, signal) {
		p.end(syscall.WaitStatus(signal))
	}
}

// Notify is signal.Notify.
func (p *Process) Notify(channel any, signal int) {
	p.subscriptions = append(p.subscriptions, subscription{channel.(chan<- os.Signal), syscall.Signal(signal)})
}

// StopNotifying is signal.Stop.
func (p *Process) StopNotifying(channel any) {
	p.subscriptions = slices.DeleteFunc(p.subscriptions, func(s subscription) bool { return s.channel == channel })
}

// Exit is os.Exit.
func (p *Process) Exit(code int) {
	if !p.isNode() {
		os.Exit(max(1, code)) // Within the kernel, this is the real one.
	}
	p.end(syscall.WaitStatus(code & 0xff << 8))
}

// Panic handles a panic that nobody has recovered.
func (p *Process) Panic(value any) {
	if !p.Dead {
		// Unlike the runtime's own trace, this one has no addresses, so the log repeats too.
		p.print(fmt.Appendf(nil, "panic: %v\n\tin %s\n", value, strings.Join(p.world.places.fullStack(), "\n\tin ")))
	}
	p.Exit(2)
}

// print writes to the standard output of the process.
func (p *Process) print(text []byte) {
	if p.isNode() {
		_, _ = p.boot.Log.Write(text) // A Log drops what it cannot write.
	} else {
		_, _ = os.Stderr.Write(text)
	}
}

// Logf prints a line in the caller's process, without any effect on the course of the run.
func Logf(format string, args ...any) {
	enter()
	defer leave()
	line := fmt.Appendf(nil, "%s %s\n", time.Now().Format("15:04:05.000000"), fmt.Sprintf(format, args...))
	switch p := caller(); {
	case p == nil:
		_, _ = os.Stderr.Write(line)
	case !p.Dead:
		p.print(line)
	}
}

// sleep waits in virtual time. It returns early if the process ends, or if interrupt is closed.
func (p *Process) sleep(d time.Duration, interrupt <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.ended:
	case <-interrupt:
	}
}
