package attack

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// exitHints explain the usual reasons why a start command ends at once.
var exitHints = map[string]string{
	"exit status 0":   "a server must stay in the foreground, and not daemonize",
	"exit status 127": "commands run in the node's data directory, so put the program on PATH, or name it as {here}/PROGRAM",
}

// system is the cluster that a Test describes. It implements engine.Servers.
type system struct {
	*cluster.Cluster
	test    *Test
	kind    cluster.Network
	network nemesis.Network
	// scope has the addresses at which clients reach the nodes.
	scope     *template.Scope
	clientLog *process.Log
	// launched is set once the nodes have been initialized and started.
	launched bool
	// firstCrashes counts the crashes in the first start.
	firstCrashes int
}

func newSystem(t *Test, network cluster.Network, dir string, events *course.Course) (*system, error) {
	nodes := filepath.Join(dir, "nodes")
	if err := os.Mkdir(nodes, 0o755); err != nil {
		return nil, err
	}
	ports, err := cluster.ParsePortRange(t.PortRange)
	if err != nil {
		return nil, err
	}
	c, err := cluster.New(cluster.Config{
		Dir: nodes, Nodes: t.Nodes, Ports: t.portNames(), Numbers: t.portNumbers(), PortRange: ports, Network: network,
		Machines: t.extension.Machines, WorkDir: t.Here, Course: events, Disk: t.diskOptions(), Clocks: t.lists(nemesis.Clock), ExpectedExits: t.Exits,
		Program: func(id uint64, layout []cluster.Layout) (cluster.Program, error) {
			return t.program(t.scope(layout, t.Nodes == 1), int(id))
		},
	})
	if err != nil {
		return nil, err
	}
	s := &system{Cluster: c, test: t, kind: network, network: c, scope: t.scope(c.Layout(), false)}
	if t.Bandwidth != "" {
		s.network = nemesis.Limit(c, t.Nodes, t.Bandwidth)
	}
	if s.clientLog, err = process.CreateLog(filepath.Join(dir, "clients.log")); err != nil {
		return nil, errors.Join(err, c.Close(false))
	}
	return s, nil
}

var _ engine.Servers = (*system)(nil)

func (t *Test) lists(kind nemesis.Kind) bool {
	return slices.ContainsFunc(t.faults(), func(f Fault) bool { return f.Kind == kind })
}

func (t *Test) losesPower() bool {
	return slices.ContainsFunc(t.faults(), func(f Fault) bool { return f.Kind.CutsPower() })
}

// diskOptions returns how the files of the nodes are followed, or nil if they are not. On a machine
// that cannot follow them, kills come at random times.
func (t *Test) diskOptions() *disk.Options {
	required := t.losesPower() || t.lists(nemesis.SlowSync) || t.lists(nemesis.HangSync)
	wanted := t.lists(nemesis.Kill) || t.firstStartObstacle() == ""
	if !required && (!wanted || !t.canFollowFiles()) {
		return nil
	}
	return &disk.Options{Filesystem: disk.Filesystem(t.Filesystem), WriteBack: t.WriteBack, Seed: t.Seed, PointsOnly: !t.losesPower()}
}

// scope returns the values of the placeholders. If direct is set, all addresses bypass the proxies.
func (t *Test) scope(layout []cluster.Layout, direct bool) *template.Scope {
	scope := &template.Scope{Here: t.Here}
	for _, l := range layout {
		node := template.Node{Dir: l.Dir, Host: l.Host, IP: l.IP, Ports: map[string]template.Port{}}
		if t.simulated() {
			node.Dir = cluster.MachineDir
		}
		for name, address := range l.Ports {
			if direct {
				address.Public = address.Listen
			}
			node.Ports[name] = template.Port{Listen: address.Listen, Public: address.Public}
		}
		scope.Nodes = append(scope.Nodes, node)
	}
	return scope
}

// program expands the commands and files of a node.
func (t *Test) program(scope *template.Scope, id int) (p cluster.Program, err error) {
	if p.Init, err = expandCommands(scope, id, "init", t.Init); err != nil {
		return p, err
	}
	p.Files = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(t.Files)) {
		if p.Files[name], err = scope.Text(t.Files[name], id); err != nil {
			return p, driver.Within(err, "files", name)
		}
	}
	if p.Start, err = startCommands(*scope, id, template.FirstStart, t.Start); err != nil {
		return p, err
	}
	p.Restart, err = startCommands(*scope, id, template.Restart, t.Start)
	return p, err
}

func startCommands(scope template.Scope, id int, start template.Start, templates []string) ([]string, error) {
	scope.Start = start
	commands, err := expandCommands(&scope, id, "start", templates)
	if err == nil && len(commands) == 0 {
		err = driver.Settingf("start", "node %d has no command", id)
	}
	return commands, err
}

// expandCommands omits commands that are empty for this node, as {first "…"} is for most.
func expandCommands(scope *template.Scope, id int, setting string, templates []string) (commands []string, err error) {
	for i, text := range templates {
		command, err := scope.Command(text, id)
		if err != nil {
			return nil, driver.Within(err, setting, strconv.Itoa(i))
		}
		if command = strings.TrimSpace(command); command != "" {
			commands = append(commands, command)
		}
	}
	return commands, nil
}

// launch initializes all nodes, and starts all but one, unless that has been done.
func (s *system) launch(ctx context.Context, except uint64) error {
	if s.launched {
		return nil
	}
	s.launched = true
	if err := s.Init(ctx); err != nil {
		return err
	}
	for _, id := range slices.DeleteFunc(s.Members(), func(id uint64) bool { return id == except }) {
		if err := s.Start(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

func (s *system) Begin(ctx context.Context, log func(string)) error {
	if err := s.launch(ctx, 0); err != nil {
		return err
	}
	commands, err := expandCommands(s.scope, 1, "setup", s.test.Setup)
	if err != nil {
		return err
	}
	for _, command := range commands {
		run := func() error {
			_, err := s.Run(ctx, command)
			return err
		}
		if err := s.setUp(ctx, run, log); err != nil {
			return err
		}
	}
	if setup := s.test.extension.Setup; setup != nil {
		return s.setUp(ctx, func() error { return setup(ctx, s.Env(1)) }, log)
	}
	return nil
}

// setUp repeats a step until it succeeds, since the nodes may not serve yet.
func (s *system) setUp(ctx context.Context, step func() error, log func(string)) error {
	err := engine.Retry(ctx, step, func(err error) { log(fmt.Sprintf("still waiting for setup: %v", err)) })
	if err != nil {
		return fmt.Errorf("setup did not succeed within %v: %w%s", s.test.Ready, err, engine.LastOutput(s.Output(1)))
	}
	return nil
}

func (s *system) Target() nemesis.Target {
	target := nemesis.Target{
		Nodes: s.Cluster, Network: s.network, Power: s.Cluster, Disks: s.Cluster, Crashes: s.Cluster, DiskErrors: s.Cluster,
		Clocks: s.Cluster, Syncs: s.Cluster, Operator: s,
	}
	if s.test.plan().HasLeader {
		target.Leader = s.leader
	}
	return target
}

func (s *system) Env(client int) driver.Env {
	id := 1 + (client-1)%s.test.Nodes
	env := driver.Env{
		Ports: s.test.portNames(), Dial: s.Dial, Dir: s.test.Here, Log: s.clientLog,
		Command: func(text string) (string, error) { return s.scope.Command(text, id) },
	}
	for i, node := range s.scope.Nodes {
		addresses := map[string]string{}
		for name, port := range node.Ports {
			addresses[name] = port.Public
		}
		env.Nodes = append(env.Nodes, driver.Node{ID: i + 1, Addresses: addresses})
	}
	env.Node = env.Nodes[id-1]
	return env
}

func (s *system) Observed() verdict.Case { return verdict.Case{} }

func (s *system) Close(keep bool) error {
	return errors.Join(s.Cluster.Close(keep), s.clientLog.Close())
}
