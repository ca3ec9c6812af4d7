//go:build linux && (amd64 || arm64)

package kernel

import (
	"hash/crc32"
	"slices"
	"time"
	"unsafe"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
)

// stalls is the state of the stalls, which the plan chooses.
type stalls struct {
	chooser *plan.Staller
	// active is set from origin, which is the beginning of the workload, until healed is closed.
	active    bool
	origin    time.Duration
	healed    chan struct{}
	happened  []plan.Stall
	sendWaits []*sendWait
}

// Opened implements nemesis.Witness.
func (w *World) Opened() {
	w.stalls.active, w.stalls.origin, w.stalls.healed = true, w.now(), make(chan struct{})
}

// Began implements nemesis.Witness.
func (w *World) Began(s nemesis.Step, description string) {
	if !s.Kind.Crashes() { // A crash has waited for its crash point.
		w.awaitSends(s.Nodes, w.cfg.Plan.Steps[s.Fault].Sends)
	}
	w.stalls.chooser.Began(s, description, w.now()-w.stalls.origin)
}

// maxSendWait bounds the wait for nodes that send little.
const maxSendWait = 200 * time.Millisecond

// sendWait is a fault that waits until some nodes have written to their sockets.
type sendWait struct {
	nodes []uint64
	left  int
	over  chan struct{}
}

func (w *World) awaitSends(nodes []uint64, sends int) {
	if sends <= 0 {
		return
	}
	wait := &sendWait{nodes, sends, make(chan struct{})}
	w.stalls.sendWaits = append(w.stalls.sendWaits, wait)
	caller().sleep(maxSendWait, wait.over)
	w.stalls.sendWaits = slices.DeleteFunc(w.stalls.sendWaits, func(other *sendWait) bool { return other == wait })
}

// noteSend is called for each write to a socket.
func (w *World) noteSend(from *host, data []byte) {
	const prime = 0x100000001b3
	w.hash = (w.hash^uint64(w.now()))*prime + uint64(crc32.ChecksumIEEE(data))
	for _, wait := range w.stalls.sendWaits {
		if !slices.Contains(wait.nodes, from.id) {
			continue
		}
		wait.left--
		if wait.left == 0 {
			close(wait.over)
		}
	}
}

// Ended implements nemesis.Witness.
func (w *World) Ended(s nemesis.Step) { w.stalls.chooser.Ended(s, w.now()-w.stalls.origin) }

// Healed implements nemesis.Witness. It also ends the stalls that are under way.
func (w *World) Healed() {
	w.stalls.active = false
	close(w.stalls.healed)
}

// Course returns the faults and stalls so far.
func (w *World) Course() plan.Course {
	return plan.Course{Faults: w.stalls.chooser.Faults(), Stalls: w.stalls.happened}
}

// A process that synchronizes maxBusy times without any time passing is probably polling for an
// event that needs time, so it waits for busyPause.
const (
	maxBusy   = 100_000
	busyPause = 10 * time.Millisecond
)

// Yield is called wherever a goroutine of the process synchronizes, and may stall that goroutine.
func (p *Process) Yield(globalLock unsafe.Pointer) {
	w := p.world
	now := w.now()
	if now != p.busyAt {
		p.busy, p.busyAt = 0, now
	}
	p.busy++
	if p.busy > maxBusy {
		if p.Dead {
			select {}
		}
		p.sleep(busyPause, nil)
		return
	}
	if !p.isNode() || p.Dead {
		return
	}
	if globalLock != nil {
		w.noteGlobalLock(p, globalLock)
	}
	if !w.stalls.active {
		return
	}
	here := w.places.here()
	stall, stalls := w.stalls.chooser.Visit(p.host.id, &here.Place, now-w.stalls.origin)
	if !stalls {
		return
	}
	stall.Stack = here.stack
	if w.cfg.Plan.Listed {
		stall.Stack = w.places.fullStack()
		p.boot.Log.Note("a goroutine is stalled for %v in %s", stall.For, stall.Stack[0])
	}
	w.stalls.happened = append(w.stalls.happened, stall)
	p.sleep(stall.For, w.stalls.healed)
}
