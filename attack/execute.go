package attack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/internal/extension"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/report"
)

// ErrUnavailable is wrapped by the error for a test that needs something that this machine does not
// permit. `holdfast attack doctor` has the details.
var ErrUnavailable = errors.New("this machine cannot run the test")

// Execute runs a test, and saves the run in a new directory below t.Dir. An error means that there
// is no verdict. If ctx ends during the workload, the history so far is checked.
func Execute(ctx context.Context, t Test) (*Result, error) {
	t = t.withDefaults()
	t.extension = extension.From(ctx)
	err := t.Validate()
	if err != nil {
		return nil, err
	}
	network := cluster.Hosts
	if !t.simulated() {
		if network, err = t.chooseNetwork(); err != nil {
			return nil, err
		}
		if err := t.checkFaults(network); err != nil {
			return nil, err
		}
	}
	if t.Here, err = filepath.Abs(t.Here); err != nil {
		return nil, err
	}
	dir := t.extension.Dir
	if dir == "" {
		if dir, err = engine.NewDir(t.Dir, t.Name); err != nil {
			return nil, err
		}
	}
	res, err := t.execute(ctx, network, dir)
	if err != nil {
		return nil, fmt.Errorf("%w\nThe logs are in %s", err, dir)
	}
	return res, nil
}

func (t *Test) simulated() bool { return t.extension.Machines != nil }

// canFollowFiles reports whether the calls of the nodes on their files can be intercepted.
func (t *Test) canFollowFiles() bool { return t.simulated() || cluster.CheckPower() == nil }

// chooseNetwork falls back to proxies, which give the same faults, if the test suits them.
func (t *Test) chooseNetwork() (cluster.Network, error) {
	network := cmp.Or(t.Network, cluster.Namespaces)
	err := cluster.Check(network, t.Nodes)
	switch {
	case err == nil:
		return network, nil
	case t.Network != "":
		return "", fmt.Errorf("%w: %w", ErrUnavailable, err)
	case !t.suitsProxies():
		return "", fmt.Errorf("%w: %w\nThe test could use proxies instead of namespaces, but %s", ErrUnavailable, err, proxyAdvice(t.Ports[0]))
	}
	if err := cluster.Check(cluster.Proxy, t.Nodes); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if t.Log != nil {
		t.Log("the nodes run behind proxies, because this machine does not permit namespaces")
	}
	return cluster.Proxy, nil
}

// checkFaults rejects the first fault that this machine does not permit (ATTACKFILE-3).
func (t *Test) checkFaults(network cluster.Network) error {
	for _, f := range t.faults() {
		var err error
		switch {
		case f.Kind.CutsPower() || f.Kind == nemesis.SlowSync || f.Kind == nemesis.HangSync:
			err = cluster.CheckPower()
		case f.Kind == nemesis.Clock:
			err = cluster.CheckClocks()
		case (f.Kind == nemesis.Partition || f.Kind == nemesis.Delay || f.Kind == nemesis.Throttle) && t.Nodes > 1:
			err = cluster.CheckLinks(network)
		}
		if err != nil {
			return fmt.Errorf("%w, because of its fault %s: %w", ErrUnavailable, f.Kind, err)
		}
	}
	if t.requiresFirstCrash() {
		if err := cluster.CheckPower(); err != nil {
			return fmt.Errorf("%w, because of its setting crash-first-start: %w", ErrUnavailable, err)
		}
	}
	if t.Bandwidth != "" && t.Nodes > 1 {
		if err := cluster.CheckLinks(network); err != nil {
			return fmt.Errorf("%w, because of its setting bandwidth: %w", ErrUnavailable, err)
		}
	}
	return nil
}

func (t *Test) execute(ctx context.Context, network cluster.Network, dir string) (*Result, error) {
	w, err := workload.New(t.Workload)
	if err != nil {
		return nil, err
	}
	catchUp := max(t.Workload.Settle, workload.CatchUp)
	cfg := engine.Config{
		Name: t.Name, Dir: dir, Driver: t.Client, Workload: w, Faults: t.plan(), Course: course.New(),
		Clients: t.Clients, Rate: t.Rate, Load: t.Load, Timeout: t.Timeout, Ready: t.Ready, Recovery: t.Recovery,
		Settle: catchUp, Convergence: catchUp, StaleReads: workload.AllowsStaleReads(w), ExitHints: exitHints,
		SaveScript: func(script []Step, lasted time.Duration) error {
			return t.withScript(script, lasted).Save(filepath.Join(dir, ScriptFile))
		},
		Settings: t.settings(network), Log: t.Log, Progress: t.Progress,
	}
	if t.source != nil {
		if err := os.WriteFile(filepath.Join(dir, "test.yaml"), t.source.text, 0o644); err != nil {
			return nil, err
		}
		cfg.Replay = []report.Replay{{
			Command: fmt.Sprintf("holdfast attack %s --seed %d --for %v", template.Quote(t.source.file), t.Seed, t.For),
			Shows:   "Follows the same schedule of faults. Real servers never behave in exactly the same way twice.",
		}, {
			Command: "holdfast attack " + template.Quote(filepath.Join(dir, ScriptFile)),
			Shows:   "Injects the faults that this run had. The file can be edited, and `holdfast attack shrink` shortens it.",
		}}
	}
	servers, err := newSystem(t, network, dir, cfg.Course)
	if err != nil {
		return nil, err
	}
	cfg.System, cfg.Digest = servers, servers.digester()
	if t.firstStartObstacle() == "" {
		cfg.FirstStart = servers
	}
	if t.extension.Configure != nil {
		t.extension.Configure(&cfg)
	}
	return engine.Run(process.WithNetwork(ctx, servers), cfg)
}

// settings describes the test for the report.
func (t *Test) settings(network cluster.Network) []report.Section {
	var faults []string
	for _, f := range t.faults() {
		if !slices.Contains(faults, string(f.Kind)) {
			faults = append(faults, string(f.Kind))
		}
	}
	facts := []report.Fact{
		{Name: "start", Value: strings.Join(t.Start, "\n")},
		{Name: "network", Value: string(network)},
		{Name: "faults", Value: cmp.Or(strings.Join(faults, ", "), "none")},
		{Name: "tolerates", Value: fmt.Sprint(*t.Tolerates)},
		{Name: "for", Value: t.For.String()},
		{Name: "rate", Value: fmt.Sprint(t.Rate)},
		{Name: "timeout", Value: t.Timeout.String()},
	}
	if t.simulated() {
		facts = facts[2:] // It has neither a start command nor a choice of networks.
	}
	if t.Bandwidth != "" {
		facts = append(facts, report.Fact{Name: "bandwidth", Value: t.Bandwidth})
	}
	return []report.Section{{Title: "Test", Facts: facts}}
}

// Schedule describes a seed, and the faults that a run of the test would inject with it.
func (t Test) Schedule() (string, error) {
	t = t.withDefaults()
	if err := t.Validate(); err != nil {
		return "", err
	}
	return fmt.Sprintf("seed %d\n%s", t.Seed, strings.TrimRight(t.plan().Describe(), "\n")), nil
}
