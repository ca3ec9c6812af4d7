package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver/exec"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/internal/rerun"
)

// callVariable is set in the processes that Run starts. It has the number of their call of Run.
const callVariable = "HOLDFAST_SIMULATE_CALL"

// session is one call of Run.
type session struct {
	t      reporter
	server Server
	// call counts the calls of Run in the test, from 1.
	call int
	// test is valid. Its start command is the description of a node.
	test attack.Test
	// defaultFaults is set if the test has not listed its faults.
	defaultFaults bool
}

// defaultKinds are the faults that any replicated server must survive. Power losses and wrong
// clocks are missing, since many servers only promise to survive those with certain settings.
var defaultKinds = []nemesis.Kind{nemesis.Kill, nemesis.Pause, nemesis.Partition, nemesis.Delay, nemesis.SlowSync}

// prepare fills in the defaults that plans depend on, and returns the first mistake in the test.
func (s *session) prepare(test attack.Test) error {
	if s.server.Main == nil {
		return errors.New("the server needs a Main: give the function that runs one node")
	}
	if err := rejectCommands(&test); err != nil {
		return err
	}
	test.Name = cmp.Or(test.Name, s.t.Name())
	test.Nodes = cmp.Or(test.Nodes, 1)
	test.For = cmp.Or(test.For, 30*time.Second)
	if len(test.Ports) == 0 {
		test.Ports = []string{"client"}
	}
	if test.Tolerates == nil {
		test.Tolerates = new((test.Nodes - 1) / 2)
	}
	if s.defaultFaults = test.Faults == nil && test.Script == nil; s.defaultFaults {
		for _, kind := range defaultKinds {
			if kind != nemesis.Partition || test.Nodes > 1 {
				test.Faults = append(test.Faults, attack.Fault{Kind: kind})
			}
		}
	}
	s.test = test
	s.test.Start = []string{s.nodeTemplate()}
	return s.test.Validate()
}

// rejectCommands returns an error for the first setting that needs a shell.
func rejectCommands(t *attack.Test) error {
	_, execsClients := t.Client.(*exec.Driver)
	faults := sourceFaults(t)
	for _, setting := range []struct {
		set           bool
		name, instead string
	}{
		{t.Start != nil, "Start", "Server.Main starts a node"},
		{t.Init != nil, "Init", "let Server.Main prepare the directory"},
		{t.Setup != nil, "Setup", "use Server.Setup"},
		{t.Leader != "", "Leader", "let the driver implement driver.LeaderFinder"},
		{t.Digest != "", "Digest", "let the driver implement driver.Digester"},
		{execsClients, "Client", "write the client in Go, with driver.Func"},
		{slices.ContainsFunc(faults, func(f attack.Fault) bool { return f.Run+f.Undo+f.Before+f.After != "" }), "Faults", "use Fault.Action"},
		{slices.ContainsFunc(faults, func(f attack.Fault) bool { return f.Start != "" }), "Faults", "test upgrades with attack.Run"},
	} {
		if setting.set {
			return fmt.Errorf("the setting %s has a shell command, which a simulation cannot run: %s", setting.name, setting.instead)
		}
	}
	return nil
}

// sourceFaults returns the faults of a test, or those of its script.
func sourceFaults(t *attack.Test) []attack.Fault {
	if t.Script != nil {
		return nemesis.Plan{}.Scripted(t.Script).Faults
	}
	return t.Faults
}

// draw returns the plan of a seed.
func (s *session) draw(seed uint64) plan.Plan {
	t := &s.test
	return plan.Draw(plan.Test{Rate: t.Rate, Faults: nemesis.Plan{
		Faults: t.Faults, Script: t.Script, Nodes: t.Nodes, Tolerates: *t.Tolerates, For: t.For, Quiet: t.Quiet,
		HasLeader: true, Reactive: t.Nodes > 1, Overlap: !t.Serial, Series: true,
	}}, seed)
}

// testFor returns the test that carries out a plan.
func (s *session) testFor(p *plan.Plan) attack.Test {
	test := s.test
	test.Seed, test.Rate, test.For = p.Seed, p.Rate, p.For
	test.Faults, test.Script = nil, p.Script(sourceFaults(&s.test))
	return test
}

// configure tells the engine whether its script was drawn from the faults of the test.
func (s *session) configure(cfg *engine.Config) {
	cfg.Faults.Drawn = s.test.Script == nil
	cfg.Faults.Optional = s.optionalKinds()
}

// optionalKinds returns the faults that need no effect. A server may rightly never sync.
func (s *session) optionalKinds() []nemesis.Kind {
	if s.defaultFaults {
		return []nemesis.Kind{nemesis.SlowSync}
	}
	return nil
}

// arguments make the tests of this package run only the session's test.
func (s *session) arguments() []string {
	return append([]string{"-test.run=" + rerun.Pattern(s.t.Name()), fmt.Sprint("-test.short=", testing.Short())}, rerun.Flags()...)
}

func (s *session) portNames() (names []string) {
	for _, port := range s.test.Ports {
		name, _, _ := strings.Cut(port, "=")
		names = append(names, name)
	}
	return names
}

// nodeTemplate returns the placeholders that describe a node, as in "2/first/a:1,b:1,c:1".
func (s *session) nodeTemplate() string {
	parts := []string{"{id}", `{once "first"}`}
	if first := s.test.CrashFirstStart; first != nil && *first {
		parts[1] = "" // After such a crash, a start is neither the first one nor a later one.
	}
	for _, name := range s.portNames() {
		parts = append(parts, fmt.Sprintf(`{each "{%s.listen}"}`, name))
	}
	return strings.Join(parts, "/")
}

// parseNode reads an expansion of nodeTemplate.
func (s *session) parseNode(description, dir string) Node {
	parts := strings.Split(description, "/")
	id, _ := strconv.Atoi(parts[0]) // The template has made it.
	n := Node{ID: id, Dir: dir, First: parts[1] == "first", addresses: map[string][]string{}}
	for i, name := range s.portNames() {
		n.addresses[name] = strings.Split(parts[2+i], ",")
	}
	return n
}
