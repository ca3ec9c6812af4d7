package bubble

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/schedule"
)

// lookEvery is the real time between two looks at a bubble that has not ended.
const lookEvery = 3 * time.Second

// maxAttempts is how often a function is run if a library's mutex freezes it.
const maxAttempts = 3

// Run runs f in virtual time. If goroutines remain blocked forever, synctest panics with an error,
// which Run returns as stuck. If the bubble freezes, Run abandons its goroutines. A freeze in a
// library says nothing about f, so Run then calls f again in a new bubble.
func Run(t *testing.T, f func(*testing.T)) (stuck any, frozen Freeze) {
	if schedule.Active() {
		// The bubble cannot freeze (SCHED-2), and a watchdog would act in real time.
		defer func() { stuck = recover() }()
		synctest.Test(t, f)
		return nil, nil
	}
	for attempt := 1; ; attempt++ {
		stuck, frozen = runOnce(t, f)
		if !frozen.InLibrary() || attempt == maxAttempts {
			return stuck, frozen
		}
	}
}

func runOnce(t *testing.T, f func(*testing.T)) (stuck any, frozen Freeze) {
	name, ended := make(chan string, 1), make(chan any, 1)
	var advanced atomic.Bool
	go func() {
		defer func() { ended <- recover() }()
		synctest.Test(t, func(t *testing.T) {
			name <- Name()
			notePassingTime(&advanced, maxPulses)
			f(t)
		})
	}()
	bubble := <-name
	// The mutex may be held outside the bubble for a moment, so one look is not enough.
	for before := Freeze(nil); ; before = frozen {
		select {
		case stuck = <-ended:
			return stuck, nil
		case <-time.After(lookEvery):
		}
		// Collecting the stacks stops all goroutines, and can take longer than the run itself.
		if advanced.Swap(false) {
			frozen = nil
			continue
		}
		frozen = freezeOf(stacksOf(bubble))
		if frozen != nil && slices.Equal(frozen, before) {
			return nil, frozen
		}
	}
}

const (
	pulse = 50 * time.Millisecond
	// maxPulses ends the pulses, because synctest notices a stuck bubble only if no timer is left.
	maxPulses = int(10 * time.Minute / pulse)
)

// notePassingTime sets a flag after each pulse of virtual time.
func notePassingTime(advanced *atomic.Bool, pulses int) {
	if pulses > 0 {
		time.AfterFunc(pulse, func() {
			advanced.Store(true)
			notePassingTime(advanced, pulses-1)
		})
	}
}

// Freeze has the stacks of the goroutines that wait for a mutex in a bubble whose other goroutines
// are all durably blocked. Virtual time cannot advance then, so nothing will wake any of them.
type Freeze []string

var (
	waitsForMutex = regexp.MustCompile(`^goroutine \d+ .*\[sync\.(RW)?Mutex\.R?Lock`)
	waitingTime   = regexp.MustCompile(`, \d+ minutes`)
)

// freezeOf returns nil unless the stacks of a bubble show that it is frozen.
func freezeOf(stacks []string) (f Freeze) {
	for _, stack := range stacks {
		switch header, _, _ := strings.Cut(stack, "\n"); {
		case waitsForMutex.MatchString(header):
			f = append(f, waitingTime.ReplaceAllString(stack, ""))
		case !strings.Contains(header, "(durable)"):
			return nil
		}
	}
	return f
}

// InLibrary reports whether one of the mutexes belongs to another module. gRPC, for one, holds the
// mutex of a stream while it reconnects, which is harmless in real time. A sync.Once counts as a
// library's too, since another run may be executing it.
func (f Freeze) InLibrary() bool {
	return slices.ContainsFunc(f, func(stack string) bool {
		for _, line := range strings.Split(stack, "\n")[1:] {
			if !locking.MatchString(line) {
				return !strings.HasPrefix(line, "github.com/holdfastdb/holdfast/") || strings.Contains(stack, "sync.(*Once).doSlow")
			}
		}
		return false
	})
}

// locking matches the lines of a stack that are above the caller of Lock, and those with a file.
var locking = regexp.MustCompile(`^(\t|runtime\.|sync\.|internal/sync\.)`)

func (f Freeze) String() string { return strings.Join(f[:min(len(f), maxStacks)], "\n\n") }

// maxStacks is the number of goroutines that a violation shows.
const maxStacks = 12

var bubbleName = regexp.MustCompile(`synctest bubble \d+\b`)

// Name returns the name that stacks have for the caller's bubble.
func Name() string {
	header := make([]byte, 256)
	return bubbleName.FindString(string(header[:runtime.Stack(header, false)]))
}

// stacksOf returns the stacks of all goroutines of a bubble, except the caller's.
func stacksOf(bubble string) []string {
	for size := 1 << 20; ; size *= 4 {
		buffer := make([]byte, size)
		if n := runtime.Stack(buffer, true); n < size {
			others := strings.Split(string(buffer[:n]), "\n\n")[1:]
			return slices.DeleteFunc(others, func(stack string) bool {
				header, _, _ := strings.Cut(stack, "\n")
				return bubbleName.FindString(header) != bubble
			})
		}
	}
}

// Stacks returns the stacks of some other goroutines of the caller's bubble, newest first, to
// explain a violation.
func Stacks() string {
	stacks := slices.DeleteFunc(stacksOf(Name()), func(stack string) bool {
		return strings.Contains(stack, "synctest.Run") || strings.Contains(stack, "testingSynctestTest(")
	})
	slices.Reverse(stacks)
	return strings.Join(stacks[:min(len(stacks), maxStacks)], "\n\n")
}
