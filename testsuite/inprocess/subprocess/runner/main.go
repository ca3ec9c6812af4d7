package main

import (
	"encoding/json"
	"log/slog"
	"os"
	"testing"

	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/job"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// main executes the job as a test, because testing/synctest needs a *testing.T.
func main() {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // Real clients report renewed certificates there.
	all := func(string, string) (bool, error) { return true, nil }
	testing.Main(all, []testing.InternalTest{{Name: "job", F: execute}}, nil, nil)
}

func execute(t *testing.T) {
	var j subprocess.Job
	if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
		t.Fatalf("reading the job: %v", err)
	}
	if !schedule.Active() {
		t.Fatal("this program was built or started without a schedule")
	}
	write := func(outcome *subprocess.Outcome) {
		if err := sim.Replace(subprocess.OutcomeFile, sim.JSON(outcome)); err != nil {
			t.Fatal(err)
		}
	}
	// The parent needs the plan if a panic in a server ends this process.
	write(&subprocess.Outcome{Plan: job.PlanOf(j)})
	outcome, err := job.Execute(t, j)
	if err != nil {
		t.Fatal(err)
	}
	write(outcome)
}
