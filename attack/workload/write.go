package workload

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
)

// The files that Checked.Write creates.
const (
	// ReportFile is the HTML report.
	ReportFile = "report.html"
	// OperationsFile has one line of text for each operation, with its error and rule.
	OperationsFile = "operations.log"

	nativeFile = "history.jsonl"
	jepsenFile = "history.json"
)

// historyFile is a history in a format that `holdfast check history` reads.
type historyFile struct {
	name, flags string
	write       func(io.Writer) error
}

// History adds a file that `holdfast check history` can check again with the given flags.
func (r *Review) History(name, flags string, write func(io.Writer) error) {
	r.file = historyFile{name, flags, write}
}

// useHistory adds a history in Holdfast's own format, and reports whether it can be checked.
func (r *Review) useHistory(h *history.History, flags string) bool {
	if err := h.Validate(); err != nil {
		r.Undecided("the history is malformed: %v", err)
		return false
	}
	r.History(nativeFile, flags, func(w io.Writer) error { return history.Write(w, h) })
	return true
}

func header(run *Run) history.Header {
	return history.Header{Source: "attack", Clock: "wall", Seed: run.Seed}
}

// write writes all files, even if one of them fails.
func (r *Review) write(dir string, page *Page, summary string) error {
	d := r.reportData(page, summary)
	var errs []error
	if r.file.write != nil {
		path := filepath.Join(dir, r.file.name)
		errs = append(errs, WriteFile(path, r.file.write))
		command := strings.TrimSpace("holdfast check history " + template.Quote(path) + " " + r.file.flags)
		d.Replay = append(slices.Clone(d.Replay), report.Replay{Command: command, Shows: "Checks the recorded history again."})
	}
	return errors.Join(append(errs,
		WriteFile(filepath.Join(dir, OperationsFile), r.writeOperations),
		WriteFile(filepath.Join(dir, ReportFile), func(w io.Writer) error { return report.WriteRun(w, d) }))...)
}

func (r *Review) reportData(page *Page, summary string) *report.RunData {
	d := &report.RunData{
		Title: page.Title, Facts: page.Facts, Verdict: page.Verdict, Summary: summary, Replay: page.Replay, Settings: page.Settings,
		Began: r.run.Began.UnixNano(), Events: r.run.Events, Nodes: r.run.Nodes, Transactions: r.transactions,
		Operations: make([]report.RunOperation, len(r.run.Entries)),
	}
	for i := range r.run.Entries {
		e := &r.run.Entries[i]
		d.Operations[i] = report.RunOperation{
			ID: e.ID, Client: e.Client, Node: e.Node, Object: MainKey(&e.Op), Text: r.text(e), Outcome: e.Outcome,
			Call: e.Call, Return: e.Return, CallTime: e.CallTime, ReturnTime: e.ReturnTime,
		}
	}
	for _, f := range r.findings {
		out := report.RunFinding{Marked: f.Marked, Details: f.Details, Anomaly: f.anomaly, Logs: r.run.logs(&f)}
		for i := range f.Entries {
			out.Operations = append(out.Operations, f.Entries[i].ID)
		}
		d.Findings = append(d.Findings, out)
	}
	// The other violations are the engine's. Those without a time showed at the end of the run.
	end := time.Now()
	for _, v := range page.Verdict.Violations[min(len(r.findings), len(page.Verdict.Violations)):] {
		at := cmp.Or(page.Moments[v.Message], end).UnixNano()
		d.Findings = append(d.Findings, report.RunFinding{Logs: r.run.logsBetween(nil, at-int64(logLead), at)})
	}
	if len(page.Verdict.Violations) == 0 {
		d.Logs = r.run.logsBetween(nil, end.UnixNano(), end.UnixNano())
	}
	return d
}

// MainKey returns the key of an operation, or the first key that a transaction writes.
func MainKey(op *driver.Op) string {
	if i := slices.IndexFunc(op.Steps, func(s driver.Step) bool { return s.Kind != driver.StepRead }); i >= 0 {
		return op.Steps[i].Key
	}
	return op.Key
}

func (r *Review) writeOperations(w io.Writer) error {
	for i := range r.run.Entries {
		e := &r.run.Entries[i]
		text := r.text(e)
		if e.Rule != "" {
			text += " [" + printable(e.Rule) + "]"
		}
		_, err := fmt.Fprintf(w, "#%d\t%.6f\t%.6f\tclient %d\tnode %d\t%s\n", e.ID, r.run.since(e.CallTime), r.run.since(e.ReturnTime), e.Client, e.Node, text)
		if err != nil {
			return err
		}
	}
	return nil
}

// WriteFile creates a file with what write produces.
func WriteFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	err = write(w)
	if err == nil {
		err = w.Flush()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// jepsenEvent is an invocation or a completion in a Jepsen history.
type jepsenEvent struct {
	Index   int    `json:"index"`
	Type    string `json:"type"`
	Process int    `json:"process"`
	Node    int    `json:"node"`
	F       string `json:"f"`
	Key     string `json:"key"`
	Value   any    `json:"value"`
	Time    int64  `json:"time"`
	Final   bool   `json:"final,omitempty"`
	Error   string `json:"error,omitempty"`

	at int64
}

var jepsenTypes = map[history.Outcome]string{history.OK: "ok", history.Failed: "fail", history.Unknown: "info"}

// writeJepsen writes entries as a Jepsen history, with one JSON object on each line.
func writeJepsen(w io.Writer, run *Run, entries []Entry, convert func(*Entry) (f string, argument, result any)) error {
	var all []jepsenEvent
	// As in Jepsen, a client gets a new process number after each unknown outcome.
	retired := map[int]int{}
	for i := range entries {
		e := &entries[i]
		f, argument, result := convert(e)
		call := jepsenEvent{
			Type: "invoke", Process: e.Client + retired[e.Client]*run.Clients, Node: e.Node, F: f, Key: e.Op.Key, Value: argument,
			Time: e.CallTime - run.Began.UnixNano(), Final: e.Final, at: e.Call,
		}
		end := call
		end.Type, end.Error, end.Time, end.at = jepsenTypes[e.Outcome], e.Error, e.ReturnTime-run.Began.UnixNano(), e.Return
		switch e.Outcome {
		case history.OK:
			end.Value = result
		case history.Unknown:
			end.at, end.Time = e.Call, call.Time // it has no event number, and its place does not matter
			retired[e.Client]++
		}
		all = append(all, call, end)
	}
	slices.SortStableFunc(all, func(a, b jepsenEvent) int { return cmp.Compare(a.at, b.at) })
	encoder := json.NewEncoder(w)
	for i := range all {
		all[i].Index = i
		if err := encoder.Encode(&all[i]); err != nil {
			return err
		}
	}
	return nil
}
