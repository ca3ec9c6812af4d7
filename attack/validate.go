package attack

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/etcd"
	"github.com/holdfastdb/holdfast/attack/driver/exec"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// The limits of a test.
const (
	maxNodes   = 32
	maxPorts   = 16
	maxClients = 1000
	maxTime    = 7 * 24 * time.Hour
)

// InvalidError is a mistake in a test.
type InvalidError struct {
	// File and Line are where the mistake is, and Source is the text of that line. They are set if
	// they are known.
	File   string
	Line   int
	Source string
	// Setting names the setting, such as "faults[0].for". It may be empty.
	Setting string
	Err     error
}

func (e *InvalidError) Error() string {
	text := e.Err.Error()
	if e.Setting != "" {
		text = e.Setting + ": " + text
	}
	switch {
	case e.Line > 0:
		return fmt.Sprintf("%s:%d: %s\n%5d | %.200s", e.File, e.Line, text, e.Line, e.Source)
	case e.File != "":
		return e.File + ": " + text
	}
	return text
}

func (e *InvalidError) Unwrap() error { return e.Err }

// Validate returns an *InvalidError for the first mistake in the test (ATTACKFILE-1).
func (t Test) Validate() error {
	t = t.withDefaults()
	for _, check := range []func() error{
		t.validateSizes, t.validateCluster, t.validatePorts, t.validatePortRange, t.validateFilesystem,
		t.validateTemplates, t.validateFirstStart, t.validatePortsAreUsed, t.validateClient, t.validateFaults, t.validateBandwidth, t.validateLoad,
	} {
		if err := check(); err != nil {
			return t.source.locate(err)
		}
	}
	return nil
}

func (t *Test) validateSizes() error {
	return cmp.Or(
		engine.CheckRange("nodes", t.Nodes, 1, maxNodes),
		engine.CheckRange("tolerates", *t.Tolerates, 0, t.Nodes),
		engine.CheckRange("clients", t.Clients, 1, maxClients),
		engine.CheckRange("rate", t.Rate, 0.01, 1e6),
		engine.CheckRange("timeout", t.Timeout, time.Millisecond, maxTime),
		engine.CheckRange("for", t.For, time.Millisecond, maxTime),
		engine.CheckRange("quiet", t.Quiet, 0, maxTime),
		engine.CheckRange("recovery", t.Recovery, 0, maxTime),
		engine.CheckRange("writeback", t.WriteBack, 0, maxTime),
		engine.CheckRange("ready", t.Ready, time.Millisecond, maxTime),
		driver.Within(engine.CheckSize(t.Rate, t.For), "for"),
	)
}

func (t *Test) validateCluster() error {
	if len(t.Start) == 0 {
		return driver.Settingf("start", "is required: give the command that starts one node, such as `myserver --listen {%s} --data {dir}`", t.portNames()[0])
	}
	if slices.ContainsFunc(t.Exits, func(text string) bool { return strings.TrimSpace(text) == "" }) {
		return driver.Settingf("exits", `an empty entry would match every exit: name a status such as "exit status 1", or a message`)
	}
	for _, name := range slices.Sorted(maps.Keys(t.Files)) {
		if !filepath.IsLocal(name) || filepath.Clean(name) == "." {
			return driver.Within(errors.New("must be a relative path inside the node's data directory"), "files", name)
		}
	}
	switch networks := cluster.Networks(); {
	case t.Network != "" && !slices.Contains(networks, string(t.Network)):
		return driver.Within(suggest.Unknown("network", string(t.Network), networks), "network")
	case t.Network == cluster.Proxy && !t.suitsProxies():
		return driver.Within(errors.New(proxyAdvice(t.portNames()[0])), "network")
	}
	return nil
}

func (t *Test) validateFilesystem() error {
	if models := []string{string(disk.Ext4), string(disk.POSIX), string(disk.Untorn)}; !slices.Contains(models, t.Filesystem) {
		return driver.Within(suggest.Unknown("filesystem", t.Filesystem, models), "filesystem")
	}
	return nil
}

// suitsProxies reports whether the nodes can run behind proxies. A single node needs no second
// address, since nobody but the clients connects to it.
func (t *Test) suitsProxies() bool {
	return t.Nodes == 1 || t.mentions(".listen")
}

// mentions reports whether a text occurs in the commands or files of the nodes.
func (t *Test) mentions(text string) bool {
	return slices.ContainsFunc(slices.Concat(t.Init, t.Start, slices.Collect(maps.Values(t.Files))),
		func(template string) bool { return strings.Contains(template, text) })
}

func proxyAdvice(port string) string {
	return fmt.Sprintf("behind a proxy, a node must listen on {%[1]s.listen} and advertise {%[1]s.public}, and likewise for its other ports", port)
}

// madeUpScope returns values for the placeholders before there is a cluster.
func (t *Test) madeUpScope() *template.Scope {
	scope := &template.Scope{Here: "."}
	for range t.Nodes {
		node := template.Node{Dir: ".", Ports: map[string]template.Port{}}
		if t.Network == cluster.Hosts {
			node.Host = "n1"
			node.IP = "127.0.0.1"
		}
		for _, name := range t.portNames() {
			node.Ports[name] = template.Port{Listen: "127.0.0.1:1", Public: "127.0.0.1:1"}
		}
		scope.Nodes = append(scope.Nodes, node)
	}
	return scope
}

// validateTemplates expands all templates with made-up addresses.
func (t *Test) validateTemplates() error {
	scope := t.madeUpScope()
	plan := t.plan()
	var client string
	if program, ok := t.Client.(*exec.Driver); ok {
		client = program.Command
	}
	// Only {first} and {rest} choose by the node, so two nodes cover all cases.
	for id := 1; id <= min(2, t.Nodes); id++ {
		_, inProgram := t.program(scope, id)
		_, inSetup := expandCommands(scope, id, "setup", t.Setup)
		_, inLeader := scope.Command(t.Leader, id)
		_, inClient := scope.Command(client, id)
		_, inDigest := scope.Command(t.Digest, id)
		err := cmp.Or(inProgram, inSetup, driver.Within(inLeader, "leader"), driver.Within(inDigest, "digest"), driver.Within(inClient, "client", "command"))
		for i, f := range t.faults() {
			err = cmp.Or(err, plan.Within(validateFaultTemplates(*scope, id, f), i))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func validateFaultTemplates(scope template.Scope, id int, f Fault) (err error) {
	expand := func(setting, command string) {
		_, mistake := scope.Command(command, id)
		err = cmp.Or(err, driver.Within(mistake, setting))
	}
	expand("run", f.Run)
	expand("undo", f.Undo)
	expand("before", f.Before)
	expand("after", f.After)
	scope.Start = template.Restart
	expand("start", f.Start)
	return err
}

func (t *Test) validateFaults() error {
	if len(t.Faults) > 0 && t.Script != nil {
		return driver.Settingf("script", "a test has either faults, which are repeated at random, or a script: remove one of them")
	}
	return t.plan().Validate()
}

func (t *Test) validateClient() error {
	if t.Client == nil {
		return driver.Settingf("client", "is required: choose the driver %s", suggest.OneOf(driverNames()))
	}
	if t.Workload.Name == "" && t.Workload.Custom == nil {
		return driver.Settingf("workload", "is required: choose %s", suggest.OneOf(workload.Names()))
	}
	w, err := workload.New(t.Workload)
	if err != nil {
		return err
	}
	if t.Workload.Name == workload.Etcd {
		if err := t.validateEtcdWorkload(); err != nil {
			return err
		}
	}
	if v, ok := t.Client.(driver.Validator); ok {
		return driver.Within(v.Validate(t.portNames(), w.Kinds()), "client")
	}
	return nil
}

func (t *Test) validateEtcdWorkload() error {
	d, speaksEtcd := t.Client.(*etcd.Driver)
	switch {
	case !speaksEtcd:
		return driver.Settingf("client", "the workload etcd needs the driver etcd")
	case d.Reads == etcd.Serializable:
		return driver.Within(errors.New("the workload etcd makes linearizable reads: use the workload register"), "client", "reads")
	case t.Load != nil:
		return driver.Settingf("load", "the workload etcd must know every write, so it cannot run beside a load: use two tests")
	case t.Clients < 2*t.Nodes:
		return driver.Settingf("clients", "the workload etcd needs %d clients: on each node, one watches and one writes", 2*t.Nodes)
	}
	return nil
}

func (t *Test) validateBandwidth() error {
	if t.Bandwidth == "" {
		return nil
	}
	_, err := nemesis.ParseBandwidth(t.Bandwidth)
	return driver.Within(err, "bandwidth")
}

func (t *Test) validateLoad() error {
	l := t.Load
	for i, f := range t.faults() {
		var err error
		switch {
		case f.Kind == nemesis.Burst && l == nil:
			err = errors.New("a burst adds to a steady load, so the test needs one, such as `load: {rate: 50}`")
		case f.Kind == nemesis.Burst:
			err = driver.Within(engine.CheckSize(f.Rate, t.For), "rate")
		case (f.Kind == nemesis.Wipe || f.Kind == nemesis.Corrupt) && l != nil:
			err = fmt.Errorf("a node may stay down after %s, but the load requires all nodes to recover: use two tests", f.Kind)
		}
		if err != nil {
			return t.plan().Within(err, i)
		}
	}
	if l == nil {
		return nil
	}
	err := cmp.Or(
		// A lower rate has too few writes in the baseline to compare shares.
		engine.CheckRange("rate", l.Rate, 10, 100_000),
		engine.CheckRange("size", l.Size, 1, 1<<20),
		engine.CheckRange("timeout", l.Timeout, time.Millisecond, maxTime),
		engine.CheckRange("recover-within", l.Within, time.Second, maxTime),
		engine.CheckSize(l.Rate, t.For+l.Within),
	)
	if inFlight := l.Rate * l.Timeout.Seconds(); err == nil && inFlight > recovery.MaxClients {
		err = fmt.Errorf("%.0f writes could be in flight, and the limit is %d: lower the rate or the timeout", inFlight, recovery.MaxClients)
	}
	if v, ok := t.Client.(driver.Validator); ok && err == nil {
		if unfit := v.Validate(t.portNames(), []driver.Kind{driver.Write}); unfit != nil {
			err = fmt.Errorf("the load needs a client that can write registers: %w", unfit)
		}
	}
	return driver.Within(err, "load")
}
