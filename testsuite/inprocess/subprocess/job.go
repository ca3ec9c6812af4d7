package subprocess

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Variable is the environment variable that selects the seeds or the plan of TestChaosInProcess,
// and the seeds of TestChaosDialogs.
const Variable = "HOLDFAST_IN_PROCESS"

// Job describes an in-process run.
type Job struct {
	// Plan is drawn from Seed if it is nil.
	Plan *plan.Plan `json:"plan,omitempty"`
	Seed uint64     `json:"seed,omitempty"`
	// Dialogs selects the dialogs in place of workloads and faults. They use only the plan's seed.
	Dialogs bool `json:"dialogs,omitempty"`
	// Schedule replaces the schedule of the plan. It is 0 for a free-running run.
	Schedule uint64 `json:"schedule,omitempty"`
	// Dir, if not empty, is the absolute path at which the run is saved if it fails.
	Dir string `json:"dir,omitempty"`
}

// Command returns the shell command that repeats a job that has failed. For a free-running job, the
// command searches for a schedule that fails too.
func (j *Job) Command() string {
	selected := fmt.Sprint(j.Seed)
	if j.Plan != nil {
		selected = "'" + filepath.Join(j.Dir, "plan.json") + "'"
	}
	test := "TestChaosInProcess"
	if j.Dialogs {
		test = "TestChaosDialogs"
	}
	return fmt.Sprintf("%s %s=%s go test ./testsuite -run %s", schedule.Setting(j.Schedule), Variable, selected, test)
}

// Outcome is the result of a job.
type Outcome struct {
	// Plan has the schedule of the job.
	Plan    *plan.Plan      `json:"plan"`
	Verdict verdict.Verdict `json:"verdict"`
	// Took is the virtual time of the run.
	Took time.Duration `json:"took_ns"`
	// Calls is described at inprocess.Result.
	Calls map[string]bool `json:"calls,omitempty"`
	// Hash covers the order of the goroutines, the logs, the history and the counters. It is 0 for a
	// run that has crashed or has no schedule.
	Hash uint64 `json:"hash"`
	// Output and CPU are what the process has printed and used, if the job had one of its own.
	Output string        `json:"-"`
	CPU    time.Duration `json:"-"`
}
