package all

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

func encoded(t *testing.T, p *plan.Plan) string {
	var b bytes.Buffer
	require.NoError(t, p.Encode(&b))
	return b.String()
}

// Goal: every listed workload is drawn, survives its file (PLAN-3), and can be shrunk without
// changing the plan that was cloned (PLAN-2). Method: the first plans that contain it.
func TestEveryWorkloadIsDrawnEncodedAndShrunk(t *testing.T) {
	for _, w := range Workloads {
		t.Run(w.Name(), func(t *testing.T) {
			found := 0
			for seed := uint64(1); found < 3; seed++ {
				require.Less(t, seed, uint64(500), "the workload is too rarely drawn")
				p := Draw(seed, seed%2 == 0)
				if !w.In(p) {
					continue
				}
				found++
				text := encoded(t, p)
				decoded, err := plan.Decode(strings.NewReader(text))
				require.NoError(t, err)
				require.True(t, text == encoded(t, decoded), "seed %d changes in its file", seed)
				for _, cut := range w.Cuts() {
					if cut.Items(p) < 2 {
						continue
					}
					smaller := p.Clone()
					cut.Apply(smaller, 0, 1)
					require.NoError(t, smaller.Validate(), cut.Name)
					require.Less(t, cut.Items(smaller), cut.Items(p), cut.Name)
				}
				for other := range plan.Workloads[plan.Prefixer] {
					other.Prefix(p.Clone(), "x")
				}
				require.True(t, text == encoded(t, p), "editing a clone changed seed %d", seed)
			}
		})
	}
}

// Goal: the fields of plan files keep their names and their order (PLAN-3). Method: a plan with an
// item in every section.
func TestSectionsKeepTheirPlaceInPlanFiles(t *testing.T) {
	fields := []string{"operations", "increments", "expiring", "transactions", "client_snapshots", "client_watches", "client_locks"}
	file := `{"restored": {}`
	for _, name := range fields {
		file += fmt.Sprintf(`, %q: [{}]`, name)
	}
	p := new(plan.Plan)
	require.NoError(t, json.Unmarshal([]byte(file+"}"), p))
	text := encoded(t, p)
	for _, name := range append(fields, "restored", "faults") {
		_, rest, found := strings.Cut(text, fmt.Sprintf("\n  %q:", name))
		require.True(t, found, "%s is missing or out of order", name)
		text = rest
	}
}

// Goal: Decode rejects unknown fields at every level, and invalid items (PLAN-3).
func TestInvalidSectionsAreRejected(t *testing.T) {
	for fields, want := range map[string]string{
		`"queues": []`:                  `queues`,
		`"increments": [{"speed": 1}]`:  `speed`,
		`"restored": {"queues": []}`:    `queues`,
		`"restored": {"restored": {}}`:  "into a third cluster",
		`"increments": [{"client": 2}]`: "increment 0: client 2 is not one of 1 to 1",
		`"increments": [{"client": 1}]`: `increment 0: key "" is empty`,

		`"client_snapshots": [{"at": 2}, {"at": 1}]`:              "cluster snapshot 1 is out of order",
		`"client_watches": [{}` + strings.Repeat(",{}", 16) + "]": "at most 16",
	} {
		_, err := plan.Decode(strings.NewReader(`{"version": 3, "nodes": 1, "clients": 1, ` + fields + "}"))
		require.ErrorContains(t, err, want)
	}
}
