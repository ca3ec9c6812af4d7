package sim

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/bounded"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Summary is run.json.
type Summary struct {
	Format    string        `json:"format"`
	Version   int           `json:"version"`
	Seed      uint64        `json:"seed"`
	Outcome   string        `json:"outcome"`
	TraceHash string        `json:"trace_hash"`
	Virtual   time.Duration `json:"virtual_ns"`
	Events    uint64        `json:"events"`
}

// Failed reports whether the run ended in a violation.
func (s Summary) Failed() bool {
	return s.Outcome == string(verdict.Violated) || s.Outcome == string(verdict.Stalled)
}

const summaryFormat = "holdfast-run"

// LiveFile is the run.json of a live run (testsuite/live/attack), LiveFormat its format.
const (
	LiveFile   = "live.json"
	LiveFormat = "holdfast-live"
)

// Summarize returns the run's summary.
func (r *Result) Summarize() Summary {
	return Summary{
		Format: summaryFormat, Version: 1, Seed: r.Plan.Seed, Outcome: string(r.Verdict.Outcome),
		TraceHash: fmt.Sprintf("%016x", r.TraceHash), Virtual: r.Virtual, Events: r.Events,
	}
}

// Write saves the run in a new directory: run.json, plan.json, history.jsonl, verdict.json,
// trace.txt and events.jsonl (from a second, traced execution), a picture of each key that is not
// linearizable, REPLAY.txt, and report.html.
func (r *Result) Write(dir string) error {
	log := events.NewLog(events.DefaultLimit)
	files := []File{
		{"run.json", JSON(r.Summarize())},
		{"trace.txt", func(w io.Writer) error { return r.writeTrace(w, log) }}, // fills log
		{"REPLAY.txt", func(w io.Writer) error { return r.writeReplay(w, dir) }},
	}
	if err := WriteFiles(dir, append(files, CommonFiles(r.Plan, r.History, &r.Verdict, log)...)...); err != nil {
		return err
	}
	var pictures []string
	if r.Linear != nil && len(r.Linear.Findings) > 0 {
		var err error
		if pictures, err = r.Linear.WriteVisualization(dir); err != nil {
			return err
		}
	}
	return WriteFiles(dir, File{ReportFile, func(w io.Writer) error { return r.WriteReport(w, dir, log, pictures) }})
}

// VacantDir returns the directory in which to save a run: dir, or if that holds another failure,
// the first of dir-2, dir-3 and so on that does not. v is the verdict of the run, or nil if it is
// not known yet.
func VacantDir(dir string, v *verdict.Verdict) string {
	candidate := dir
	for n := 2; holdsOtherFailure(candidate, v); n++ {
		candidate = fmt.Sprintf("%s-%d", dir, n)
	}
	return candidate
}

func holdsOtherFailure(dir string, v *verdict.Verdict) bool {
	f, err := os.Open(filepath.Join(dir, "verdict.json"))
	if err != nil {
		return false
	}
	defer f.Close()
	saved, err := verdict.Decode(f)
	if err != nil || Sound(&saved) {
		return false
	}
	return v == nil || !slices.Equal(saved.Reasons, v.Reasons)
}

// File is one file of a run's directory.
type File struct {
	Name  string
	Write func(io.Writer) error
}

// CommonFiles returns the files that simulated, in-process and live runs all have.
func CommonFiles(p *plan.Plan, h *history.History, v *verdict.Verdict, log *events.Log) []File {
	return []File{
		{"plan.json", p.Encode},
		{"history.jsonl", func(w io.Writer) error { return history.Write(w, h) }},
		{"verdict.json", v.Encode},
		{"events.jsonl", log.Write},
	}
}

// JSON writes an indented value.
func JSON(v any) func(io.Writer) error {
	return func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(v)
	}
}

// WriteFiles writes files into a directory, which it creates if necessary. It stops at the first
// error, which names the file.
func WriteFiles(dir string, files ...File) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, f := range files {
		if err := writeFile(filepath.Join(dir, f.Name), f.Write); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(name string, write func(io.Writer) error) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	b := bufio.NewWriter(f)
	if err := write(b); err != nil {
		f.Close()
		return fmt.Errorf("writing %s: %w", name, err)
	}
	if err := b.Flush(); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}

// Replace replaces a file atomically.
func Replace(name string, write func(io.Writer) error) error {
	next := name + ".next"
	if err := writeFile(next, write); err != nil {
		return err
	}
	return os.Rename(next, name)
}

// writeTrace executes the run once more, and writes its trace and its log of events.
func (r *Result) writeTrace(w io.Writer, log *events.Log) error {
	again := Execute(r.Plan, Options{
		Events:   log,
		Sink:     func(e netsim.Event) { fmt.Fprintln(w, Describe(e)) },
		Restores: func() { fmt.Fprintln(w, "--- a new cluster, restored from a backup") },
	})
	if again.TraceHash != r.TraceHash {
		return fmt.Errorf("the second execution diverged (trace hash %016x, first %016x): "+
			"the simulation is not deterministic, please report this", again.TraceHash, r.TraceHash)
	}
	return nil
}

// ReadPlan is like Read, but returns only the trace hash of what was recorded.
func ReadPlan(path string) (p *plan.Plan, hash string, err error) {
	p, recorded, err := Read(path)
	return p, recorded.TraceHash, err
}

// Read reads the plan of a run directory, or a plan file, and what was recorded of the run. A
// plan file and an in-process run have an empty summary, and a live run has no trace hash.
func Read(path string) (p *plan.Plan, recorded Summary, err error) {
	planFile := path
	if info, err := os.Stat(path); err != nil {
		return nil, recorded, err
	} else if info.IsDir() {
		planFile = filepath.Join(path, "plan.json")
		recorded, err = readSummary(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, recorded, err
		}
	}
	f, err := os.Open(planFile)
	if err != nil {
		return nil, recorded, err
	}
	defer f.Close()
	p, err = plan.Decode(bufio.NewReader(f))
	if err != nil {
		return nil, recorded, fmt.Errorf("%s: %w", planFile, err)
	}
	return p, recorded, nil
}

// maxSummaryBytes bounds run.json and live.json.
const maxSummaryBytes = 4 << 20

// readSummary reads the summary of a simulated or a live run.
func readSummary(dir string) (s Summary, err error) {
	name, format := filepath.Join(dir, "run.json"), summaryFormat
	b, err := bounded.ReadFile(name, maxSummaryBytes)
	if errors.Is(err, fs.ErrNotExist) {
		live := filepath.Join(dir, LiveFile)
		if of, liveErr := bounded.ReadFile(live, maxSummaryBytes); !errors.Is(liveErr, fs.ErrNotExist) {
			name, format, b, err = live, LiveFormat, of, liveErr
		}
	}
	if b == nil && err != nil {
		return s, err
	}
	if err := json.Unmarshal(b, &s); err != nil || s.Format != format {
		return s, fmt.Errorf("%s is not the summary of a run: %v", name, err)
	}
	return s, nil
}
