package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/report"
)

// ReportFile is the name of the HTML report in the directory of a run.
const ReportFile = workload.ReportFile

var unsafeInName = regexp.MustCompile(`[^A-Za-z0-9_.-]+`)

// NewDir creates the directory of a run below parent. It never returns a directory that existed, so
// a run cannot overwrite or remove anything but its own files.
func NewDir(parent, name string) (string, error) {
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", fmt.Errorf("cannot create the directory for runs: %w", err)
	}
	name = unsafeInName.ReplaceAllString(name, "-")
	base := filepath.Join(parent, "attack-"+strings.Trim(name[:min(len(name), 60)]+time.Now().UTC().Format("-20060102-150405"), "-"))
	for dir, n := base, 2; ; n++ {
		err := os.Mkdir(dir, 0o755)
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("cannot create the directory of the run: %w", err)
		}
		dir = fmt.Sprintf("%s-%d", base, n)
	}
}

// save writes the verdict, the schedule, the script, the events, the history and the report.
func (r *run) save(res *Result, checked *workload.Checked) error {
	if r.Simulation != nil {
		sections, wanted := r.Simulation.Describe()
		if !wanted {
			return nil
		}
		r.Settings = append(sections, r.Settings...)
	}
	err := errors.Join(
		workload.WriteFile(filepath.Join(r.Dir, "verdict.json"), res.Verdict.Encode),
		workload.WriteFile(filepath.Join(r.Dir, "events.jsonl"), r.Course.End().Write),
		os.WriteFile(filepath.Join(r.Dir, "schedule.txt"), []byte(r.Faults.Describe()), 0o644),
	)
	if r.SaveScript != nil && r.injected != nil {
		err = errors.Join(err, r.SaveScript(r.injected.Script, r.injected.Lasted))
	}
	if checked.Write != nil {
		page := workload.Page{
			Title: "attack on " + r.Name, Verdict: res.Verdict, Settings: r.Settings, Replay: r.Replay, Moments: r.moments,
			Facts: []report.Fact{
				{Name: "workload", Value: r.Workload.Name()},
				{Name: "nodes", Value: fmt.Sprint(r.Faults.Nodes)},
				{Name: "clients", Value: fmt.Sprint(r.Clients)},
				{Name: "operations", Value: fmt.Sprint(res.OK + res.Failed + res.Unknown)},
				{Name: "seed", Value: fmt.Sprint(res.Seed)},
				{Name: "took", Value: res.Took.Round(time.Second / 10).String()},
			},
		}
		if res.Recovery != nil {
			page.Facts = append(page.Facts, report.Fact{Name: "recovery", Value: describeRecovery(res.Recovery)})
		}
		err = errors.Join(err, checked.Write(r.Dir, page))
	}
	if err != nil {
		return fmt.Errorf("cannot save the run, whose verdict is %q: %w", res.Verdict.Outcome, err)
	}
	return nil
}
