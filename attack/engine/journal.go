package engine

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// journal passes events and progress to the caller, one at a time, and keeps the events in a file.
type journal struct {
	cfg      *Config
	recorder *recorder
	stop     context.CancelFunc
	ticker   sync.WaitGroup

	mu    sync.Mutex
	file  *process.Log
	phase string
	began time.Time
}

func openJournal(cfg *Config, recorder *recorder) (*journal, error) {
	file, err := process.CreateLog(filepath.Join(cfg.Dir, "attack.log"))
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	j := &journal{cfg: cfg, recorder: recorder, stop: stop, file: file}
	j.ticker.Go(func() {
		for sleep.For(ctx, time.Second) {
			j.mu.Lock()
			j.progress()
			j.mu.Unlock()
		}
	})
	return j, nil
}

// enter begins a phase of the run.
func (j *journal) enter(phase string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.phase = phase
	j.progress()
}

// begin starts the clock of the workload, and returns its origin.
func (j *journal) begin() time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.phase, j.began = "running", time.Now()
	return j.began
}

func (j *journal) log(text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	line := fmt.Sprintf("%6.1fs  %s", j.elapsed().Seconds(), text)
	_, _ = fmt.Fprintln(j.file, line) // A full disk is reported when the history is saved.
	if j.cfg.Log != nil {
		j.cfg.Log(line)
	}
}

func (j *journal) elapsed() time.Duration {
	if j.began.IsZero() {
		return 0
	}
	return time.Since(j.began)
}

func (j *journal) progress() {
	if j.cfg.Progress != nil {
		p := Progress{Phase: j.phase, Elapsed: j.elapsed()}
		p.OK, p.Failed, p.Unknown = j.recorder.counts()
		j.cfg.Progress(p)
	}
}

func (j *journal) close() error {
	j.stop()
	j.ticker.Wait()
	return j.file.Close()
}
