package simulate

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/internal/schedule"
)

// The variables with which users change a test, beside schedule.Variable.
const (
	realVariable    = "HOLDFAST_REAL"
	explainVariable = "HOLDFAST_EXPLAIN"
)

const (
	defaultSeeds   = 5
	defaultExplain = 5 * time.Minute
)

// planFile is the file in the directory of a run that has its plan.
const planFile = "plan.json"

// selection is what the environment and the test ask for.
type selection struct {
	// There are count plans: those of the seeds from first on, or else the saved one.
	first uint64
	count int
	saved *plan.Plan
	// requested is set unless these are the default seeds.
	requested bool
	real      bool
	// explain bounds the time for reducing a failure.
	explain time.Duration
}

func (s *session) readSelection() (_ *selection, err error) {
	sel := &selection{first: 1, count: defaultSeeds, explain: defaultExplain}
	if text := os.Getenv(realVariable); text != "" {
		if sel.real, err = strconv.ParseBool(text); err != nil {
			return nil, fmt.Errorf("%s is %q, but must be 1 or 0", realVariable, text)
		}
	}
	switch text := os.Getenv(schedule.Variable); {
	case strings.HasSuffix(text, ".json"):
		sel.count, sel.requested, sel.explain = 1, true, 0
		if sel.saved, err = s.readPlan(text); err != nil {
			return nil, fmt.Errorf("cannot use the plan in %s: %w", schedule.Variable, err)
		}
	case text != "":
		seeds, err := schedule.Requested()
		if err != nil {
			return nil, err
		}
		sel.first, sel.count, sel.requested = seeds[0], len(seeds), true
	case s.test.Seed != 0:
		sel.first, sel.count, sel.requested = s.test.Seed, 1, true
	}
	if text := os.Getenv(explainVariable); text != "" {
		if sel.explain, err = time.ParseDuration(text); err != nil || sel.explain < 0 {
			return nil, fmt.Errorf("%s is %q, but must be a duration such as 10m, or 0", explainVariable, text)
		}
	}
	return sel, nil
}

func (s *session) readPlan(file string) (*plan.Plan, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	p := new(plan.Plan)
	if err := json.Unmarshal(text, p); err != nil {
		return nil, err
	}
	if err := p.Validate(); err != nil {
		return nil, err
	}
	return p, s.testFor(p).Validate()
}

// at returns one of the plans.
func (sel *selection) at(s *session, i int) plan.Plan {
	if sel.saved != nil {
		return *sel.saved
	}
	return s.draw(sel.first + uint64(i))
}
