package plan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Goal: older formats are read, later ones refused. Method: a file of each.
func TestVersionsOfPlans(t *testing.T) {
	const file = `{"version": %d, "seed": 7, "nodes": 3, "clients": 1, "heal_at": 5, "operations": [], "faults": [
		{"at": 1, "for": 2, "kind": "blackout"}]}`
	_, err := Decode(strings.NewReader(strings.Replace(fmt.Sprintf(file, Version), "blackout", "flood", 1)))
	require.ErrorContains(t, err, `"flood" is not known`)
	for version, ok := range map[int]bool{0: false, 1: true, 2: true, 3: true, 4: true, 5: false} {
		p, err := Decode(strings.NewReader(fmt.Sprintf(file, version)))
		if !ok {
			require.ErrorContains(t, err, "format version")
			continue
		}
		require.NoError(t, err)
		require.Equal(t, Version, p.Version)
		require.Equal(t, Blackout, p.Faults[0].Kind)
	}
}

// Goal: an invalid plan is refused. Method: spoil a valid one in each way.
func TestPlansThatMakeNoSenseAreRefused(t *testing.T) {
	one := func(f Fault) func(*Plan) { return func(p *Plan) { p.Faults = []Fault{f} } }
	for why, spoil := range map[string]func(*Plan){
		"not known":                            one(Fault{Targets: []int{1}}),
		"is not one of 1 to 4":                 one(Fault{Kind: Wipe, Targets: []int{5}}),
		"the node to remove":                   one(Fault{Kind: Replace, Targets: []int{4}}),
		"a distance in bytes":                  one(Fault{Kind: Misdirect, Targets: []int{1}}),
		"parts per million, but":               one(Fault{Kind: ClockDrift, Targets: []int{1}, Param: 600_000}),
		"has no target":                        one(Fault{Kind: AddNode}),
		"do not come back or lose":             func(p *Plan) { p.StayDead = []int{2}; one(Fault{Kind: BitRot, Leader: true, Targets: []int{1}})(p) },
		"spare nodes":                          func(p *Plan) { p.Spares = MaxSpares + 1 },
		"leases need check-quorum":             func(p *Plan) { p.Settings.LeaseReads, p.Settings.NoCheckQuorum = true, true },
		"has priority":                         func(p *Plan) { p.Settings.Priorities = []int{0, 256} },
		"a clock drift of":                     func(p *Plan) { p.Settings.MaxClockDrift = -1 },
		"must not be negative":                 func(p *Plan) { p.Settings.CompactBytes = -1 },
		"out of order in time":                 one(Fault{At: -time.Second, Kind: Blackout}),
		"nodes, but the valid range is 1 to 9": func(p *Plan) { p.Nodes = 10 },
		"clients, but the valid range is 1 to": func(p *Plan) { p.Clients = 0 },
		"heal_at is negative":                  func(p *Plan) { p.HealAt = -1 },
		"do not come back or lose th":          func(p *Plan) { p.StayDead = []int{1, 2} },
	} {
		p := &Plan{Version: Version, Nodes: 3, Spares: 1, Clients: 1}
		require.NoError(t, p.Validate())
		spoil(p)
		require.ErrorContains(t, p.Validate(), why)
	}
}

func FuzzIndent(f *testing.F) {
	f.Add([]byte(`{"a":[{"b":[1,{"c":"\\\"]"}]},{}],"d":{},"e":[],"f":{"g":[[1],[2]]}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var compact, again bytes.Buffer
		if json.Compact(&compact, data) != nil {
			return
		}
		require.NoError(t, json.Compact(&again, indent(compact.Bytes())))
		require.Equal(t, compact.String(), again.String())
	})
}

// Goal: a fault that may destroy a node's data never hits a second node. Method: the repeat of one
// that was aimed at the leader, and hit node 3.
func TestARepeatThatLosesDataKeepsItsTarget(t *testing.T) {
	p := &Plan{Nodes: 3, Settings: ServerSettings()}
	for earlier := range 6 {
		f := p.Repeat(&Fault{Kind: Misdirect, Leader: true, Targets: []int{1}, Param: 32}, 3, earlier, 0)[0]
		require.False(t, f.Leader)
		require.Equal(t, []int{3}, f.Targets)
	}
}
