package simulate

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/internal/extension"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// These variables make the test program a real node: the first has an expansion of nodeTemplate.
const (
	nodeVariable = "HOLDFAST_SIMULATE_NODE"
	dirVariable  = "HOLDFAST_SIMULATE_DIR"
)

// attackForReal injects the faults of some plans into real processes. These have no stalls.
func (s *session) attackForReal(plans *selection) {
	t := s.t
	t.Helper()
	command, err := s.realCommand()
	if err != nil {
		t.Fatalf("simulate: %v", err)
	}
	if s.defaultFaults {
		s.test.Faults = slices.DeleteFunc(s.test.Faults, s.lacksFault)
	}
	count := plans.count
	if !plans.requested {
		count = 1 // Each run takes its real time.
	}
	for i := range count {
		p := plans.at(s, i)
		t.Logf("seed %d runs with real processes, and does not repeat exactly", p.Seed)
		s.attackOnce(&p, command)
	}
}

func (s *session) attackOnce(p *plan.Plan, command string) {
	s.t.Helper()
	test := s.testFor(p)
	test.Start = []string{command}
	ctx := extension.With(s.t.Context(), extension.Extension{Setup: s.server.Setup, Configure: s.configure})
	res := attack.Run(withContext{s.t, ctx}, test)
	s.t.Logf("seed %d: pass; %s in real time", p.Seed, plural.Of(res.OK, "operation"))
}

type withContext struct {
	reporter
	ctx context.Context
}

func (t withContext) Context() context.Context { return t.ctx }

// lacksFault reports whether this machine cannot inject one of the default faults.
func (s *session) lacksFault(f attack.Fault) bool {
	var err error
	switch f.Kind {
	case nemesis.Partition, nemesis.Delay:
		err = cluster.Check(cluster.Namespaces, s.test.Nodes) // The nodes would bypass proxies.
	case nemesis.SlowSync:
		err = cluster.CheckPower()
	}
	if err != nil {
		s.t.Logf("the fault %s is left out: %v", f.Kind, err)
	}
	return err != nil
}

// realCommand returns the command that runs a node. The test function expects the directory of its
// package, so the node only moves to its own directory in serveForReal.
func (s *session) realCommand() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	var program []string
	for _, word := range append([]string{self}, s.arguments()...) {
		program = append(program, template.Quote(word))
	}
	return fmt.Sprintf("cd %s && %s=%d %s=%s %s={dir} exec %s",
		template.Quote(dir), callVariable, s.call, nodeVariable, s.nodeTemplate(), dirVariable, strings.Join(program, " ")), nil
}

// serveForReal runs a node in this process, and does not return.
func (s *session) serveForReal() {
	node := s.parseNode(os.Getenv(nodeVariable), os.Getenv(dirVariable))
	if err := os.Chdir(node.Dir); err != nil {
		log.Fatal(err)
	}
	s.server.Main(node)
	os.Exit(0)
}
