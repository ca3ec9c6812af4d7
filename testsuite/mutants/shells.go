package mutants

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"

	"github.com/holdfastdb/holdfast/testsuite/explore"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Testbed is a kind of randomized run.
type Testbed string

const (
	// Simulation runs the pure code deterministically (testsuite/run).
	Simulation Testbed = ""
	// InProcess runs real servers and clients in one process (testsuite/inprocess).
	InProcess Testbed = "in-process"
	// Live runs real processes (testsuite/live).
	Live Testbed = "live"
)

// defaultSeeds are the budgets of mutants that name none. They reflect the cost of a run.
var defaultSeeds = map[Testbed]uint64{Simulation: DefaultSeeds, InProcess: 600, Live: 20}

// shellReplays is how often a kept plan runs with real shells before the mutant is searched for.
// Such runs do not repeat exactly.
const shellReplays = 30

// A plan is reliable if it exposes its mutant in reliableHits of trialRuns runs. A plan that rarely
// does would make replays slow, and would sometimes miss the bug. At most trialPlans are compared.
const reliableHits, trialRuns, trialPlans = 4, 8, 6

const (
	shellHunterPackage = "./testsuite/mutants/shellhunter"
	serverPackage      = "./cmd/holdfast"
)

// huntInShells carries out a task with in-process or live runs.
//
// A panic in a goroutine of an in-process server ends the hunter. The hunter therefore prints,
// before each run, the report that applies if it dies, and the last report counts.
func (b *Builder) huntInShells(ctx context.Context, m *Mutant, t Task) (*Report, error) {
	program, err := b.planted(ctx, shellHunterPackage)
	if err == nil && t.Testbed == Live {
		t.Server, err = b.planted(ctx, serverPackage)
	}
	if err != nil {
		return nil, err
	}
	input, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	var out, complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, program)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = Environ(m), bytes.NewReader(input), &out, &complaint
	failure := cmd.Run()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	r := lastReport(&out)
	crashed := bytes.Contains(complaint.Bytes(), []byte("\ngoroutine "))
	switch {
	case r == nil || failure != nil && (!crashed || r.Found == nil):
		return nil, fmt.Errorf("the hunter failed (%v):\n%s%s", cmd.ProcessState, complaint.Bytes(), out.Bytes())
	case failure != nil:
		r.Found.Message = complaint.String()
	}
	return r, nil
}

// lastReport consumes the lines that are reports, and returns the last one or nil. Only the other
// lines remain in the buffer.
func lastReport(out *bytes.Buffer) (last *Report) {
	var rest []byte
	for line := range bytes.Lines(out.Bytes()) {
		if r := new(Report); json.Unmarshal(line, r) == nil {
			last = r
		} else {
			rest = append(rest, line...)
		}
	}
	*out = *bytes.NewBuffer(rest)
	return last
}

// controlInShells checks that a plan which failed with a mutant passes without it (MUT-3).
func (b *Builder) controlInShells(ctx context.Context, m *Mutant, p *plan.Plan) (*Report, error) {
	t := replay(p, 1, AllOracles)
	t.Testbed = m.Testbed
	clean, err := b.huntInShells(ctx, nil, t)
	if err != nil {
		return nil, err
	}
	return clean, compareControls(clean, clean)
}

// mostReliable returns p if it is reliable. Otherwise it searches the following seeds for other
// plans that expose the mutant, and returns the first reliable one, or the best.
func (b *Builder) mostReliable(ctx context.Context, m *Mutant, p *plan.Plan) (*plan.Plan, error) {
	best, most := p, 0
	for tried := 1; ; tried++ {
		hits, err := b.trial(ctx, m, p)
		if err != nil {
			return nil, err
		}
		if hits > most {
			best, most = p, hits
		}
		if most == reliableHits || tried == trialPlans {
			break
		}
		r, err := b.hunt(ctx, m, m.search(p.Seed+1, explore.All))
		if err != nil {
			return nil, err
		}
		if !r.finds(m) {
			break
		}
		p = r.Found.Plan
	}
	_, err := b.control(ctx, m, best)
	return best, err
}

// trial counts the runs of a plan that expose a mutant, up to reliableHits.
func (b *Builder) trial(ctx context.Context, m *Mutant, p *plan.Plan) (hits int, err error) {
	for left := uint64(trialRuns); left > 0 && hits < reliableHits; hits++ {
		r, err := b.hunt(ctx, m, m.replay(p, left))
		if err != nil || !r.finds(m) {
			return hits, err
		}
		left -= r.Runs
	}
	return hits, nil
}
