package maelstrom

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

const (
	maxNodes, maxClients, maxKeys = 256, 10_000, 1000
	minRate, maxRate              = 0.001, 1e6
	maxDuration                   = 30 * 24 * time.Hour
	// shortestFault is the least that a fault, and the quiet time before it, may last.
	shortestFault = 10 * time.Millisecond
)

// Options describe a run. Start with Defaults. A mistake is reported as a *driver.SettingError
// whose path is the name of the flag of `holdfast attack maelstrom`.
type Options struct {
	// Workload is one of Workloads.
	Workload string
	// Bin is the program that each node runs, with the arguments Args.
	Bin  string
	Args []string
	// Nodes has a name for each node.
	Nodes Names
	// Clients is the number of clients, or 0 for one per node.
	Clients int
	// TimeLimit is how long the clients run, at a total of about Rate requests per second. With
	// the rate 0, they send nothing.
	TimeLimit time.Duration
	Rate      float64
	// Latency is the mean delay of a message between servers. LatencyDist is its distribution:
	// constant, uniform or exponential.
	Latency     time.Duration
	LatencyDist string
	// Nemesis lists the faults, from Faults. NemesisInterval is how long each lasts, and the mean
	// time between two. It is shortened if the run would otherwise be too short for the faults.
	Nemesis         []string
	NemesisInterval time.Duration
	// Topology is the shape that the workload broadcast suggests to the nodes.
	Topology string
	// Availability is the fraction of the operations that must succeed.
	Availability float64
	// ConsistencyModels are the isolation levels that transactions must satisfy.
	ConsistencyModels []string
	// Keys is the number of keys in use at a time, WritesPerKey the number of writes after which a
	// key is replaced, and MaxTxnLength the most steps in a transaction. With 0, the workload
	// uses its default.
	Keys, WritesPerKey, MaxTxnLength int
	// Recovery is the time that eventually consistent nodes get to converge at the end.
	Recovery time.Duration
	// Timeout bounds each request, and Ready the wait for the nodes to serve.
	Timeout, Ready time.Duration
	// Seed chooses the faults and the requests. If it is 0, Run picks one.
	Seed uint64
	// Dir is the directory below which the run gets its own.
	Dir string
	// LogStderr, LogSend and LogReceive add the nodes' standard error, the messages that are sent
	// and the messages that are delivered to the log.
	LogStderr, LogSend, LogReceive bool
	// Log and Progress are as in engine.Config.
	Log      func(line string)
	Progress func(engine.Progress)
}

// Defaults returns the options of a run without flags. Bin is still to be set.
func Defaults() Options {
	return Options{
		Workload: "lin-kv", Nodes: Names{"n0", "n1", "n2", "n3", "n4"},
		TimeLimit: time.Minute, Rate: 5, LatencyDist: "constant", NemesisInterval: 10 * time.Second,
		Topology: "grid", ConsistencyModels: []string{string(consistency.StrictSerializable)},
		Recovery: 10 * time.Second, Timeout: 5 * time.Second, Ready: 30 * time.Second, Dir: "runs",
	}
}

// Faults returns the names of the faults.
func Faults() []string {
	return []string{string(nemesis.Partition), string(nemesis.Kill), string(nemesis.Pause), string(nemesis.PowerLoss)}
}

// ParseConcurrency reads a number of clients: either a number, or a multiple of the number of nodes
// such as 2n.
func ParseConcurrency(text string, nodes int) (int, error) {
	digits, perNode := strings.CutSuffix(text, "n")
	n, err := strconv.Atoi(digits)
	if err != nil || n < 1 || n > maxClients {
		return 0, driver.Settingf("concurrency", "must be a number from 1 to %d, or a multiple of the nodes such as 2n, but is %q", maxClients, text)
	}
	if perNode {
		n *= min(nodes, maxNodes)
	}
	return n, nil
}

// ParseAvailability reads "total" or a fraction. The empty text requires nothing.
func ParseAvailability(text string) (float64, error) {
	switch text {
	case "":
		return 0, nil
	case "total":
		return 1, nil
	}
	fraction, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, driver.Settingf("availability", "must be total or a fraction such as 0.99, but is %q", text)
	}
	return fraction, nil
}

// Validate returns the first mistake in the options.
func (o Options) Validate() error { return o.prepare() }

// prepare validates the options, and fills in those that depend on others.
func (o *Options) prepare() error {
	if o.Clients == 0 {
		o.Clients = len(o.Nodes)
	}
	errs := []error{
		oneOf("workload", "workload", o.Workload, Workloads()),
		o.Nodes.validate(),
		engine.CheckRange("concurrency", o.Clients, 1, maxClients),
		engine.CheckRange("time-limit", o.TimeLimit, time.Millisecond, maxDuration),
		engine.CheckRange("rate", cmp.Or(o.Rate, minRate), minRate, maxRate), // The rate may also be 0.
		driver.Within(engine.CheckSize(o.Rate, o.TimeLimit), "time-limit"),
		engine.CheckRange("latency", o.Latency, 0, time.Hour),
		oneOf("latency-dist", "distribution", o.LatencyDist, slices.Sorted(maps.Keys(distributions))),
		engine.CheckRange("nemesis-interval", o.NemesisInterval, shortestFault, maxDuration),
		oneOf("topology", "topology", o.Topology, slices.Sorted(maps.Keys(topologies))),
		engine.CheckRange("availability", o.Availability, 0, 1),
		engine.CheckRange("key-count", o.Keys, 0, maxKeys),
		engine.CheckRange("max-writes-per-key", o.WritesPerKey, 0, 1e9),
		engine.CheckRange("max-txn-length", o.MaxTxnLength, 0, maxKeys),
		engine.CheckRange("recovery", o.Recovery, 0, maxDuration),
		engine.CheckRange("timeout", o.Timeout, time.Millisecond, maxDuration),
		engine.CheckRange("ready", o.Ready, time.Millisecond, maxDuration),
	}
	for _, fault := range o.Nemesis {
		errs = append(errs, oneOf("nemesis", "fault", fault, Faults()))
	}
	_, err := o.level()
	if err = cmp.Or(append(errs, err)...); err != nil {
		return err
	}
	if slices.Contains(o.Nemesis, string(nemesis.Partition)) && len(o.Nodes) < 2 {
		return driver.Settingf("nemesis", "a partition needs at least 2 nodes")
	}
	if p := o.plan(); len(p.Faults) > 0 && p.Quiet < shortestFault {
		return driver.Settingf("time-limit", "%v is too short for the faults", o.TimeLimit)
	}
	o.Bin, err = findProgram(o.Bin)
	return driver.Within(err, "bin")
}

func oneOf(flag, what, name string, known []string) error {
	if slices.Contains(known, name) {
		return nil
	}
	return driver.Within(suggest.Unknown(what, name, known), flag)
}

// findProgram returns the absolute path of a program. As in Maelstrom, a bare name is first taken
// as a file in the working directory.
func findProgram(bin string) (string, error) {
	if bin == "" {
		return "", errors.New("name the program that the nodes run")
	}
	path, err := filepath.Abs(bin)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	if err != nil {
		if found, err := exec.LookPath(bin); err == nil {
			return filepath.Abs(found)
		}
		return "", fmt.Errorf("cannot find the program %s; has it been built?", bin)
	}
	if info.IsDir() {
		return "", fmt.Errorf("%s is a directory, not a program", bin)
	}
	if _, err := exec.LookPath(path); err != nil {
		return "", fmt.Errorf("%s is not executable; run chmod +x on it", bin)
	}
	return path, nil
}

// level returns the strongest of the consistency models, which implies the others.
func (o *Options) level() (consistency.Level, error) {
	var names []string
	for _, level := range consistency.Isolation() {
		names = append(names, string(level))
	}
	strongest := -1
	for _, model := range o.ConsistencyModels {
		if model == "strong-serializable" {
			model = string(consistency.StrictSerializable)
		}
		if err := oneOf("consistency-models", "consistency model", model, names); err != nil {
			return "", err
		}
		strongest = max(strongest, slices.Index(names, model))
	}
	if strongest < 0 {
		return consistency.StrictSerializable, nil
	}
	return consistency.Level(names[strongest]), nil
}

func (o *Options) plan() nemesis.Plan {
	p := nemesis.Plan{Nodes: len(o.Nodes), Tolerates: max(1, (len(o.Nodes)-1)/2), For: o.TimeLimit, Seed: o.Seed, Messages: true}
	kinds := slices.DeleteFunc(Faults(), func(kind string) bool { return !slices.Contains(o.Nemesis, kind) })
	for _, kind := range kinds {
		p.Quiet = min(o.NemesisInterval, o.TimeLimit/time.Duration(2*len(kinds)+3))
		p.Faults = append(p.Faults, nemesis.Fault{Kind: nemesis.Kind(kind), For: p.Quiet})
	}
	return p
}

// flags returns the flags that repeat the run, without those that have their defaults.
func (o *Options) flags() (facts []report.Fact) {
	defaults := Defaults()
	defaults.Clients = len(o.Nodes)
	for i, f := range o.allFlags() {
		if f != defaults.allFlags()[i] || f.Name == "workload" {
			facts = append(facts, f)
		}
	}
	return facts
}

func (o *Options) allFlags() (facts []report.Fact) {
	add := func(name string, value any) { facts = append(facts, report.Fact{Name: name, Value: fmt.Sprint(value)}) }
	add("workload", o.Workload)
	add("bin", o.Bin)
	if counted, _ := Numbered(len(o.Nodes)); slices.Equal(o.Nodes, counted) {
		add("node-count", len(o.Nodes))
	} else {
		add("nodes", strings.Join(o.Nodes, ","))
	}
	add("concurrency", o.Clients)
	add("time-limit", o.TimeLimit.Seconds())
	add("rate", o.Rate)
	add("latency", float64(o.Latency)/float64(time.Millisecond))
	add("latency-dist", o.LatencyDist)
	add("nemesis", strings.Join(o.Nemesis, ","))
	add("nemesis-interval", o.NemesisInterval.Seconds())
	add("topology", o.Topology)
	add("availability", o.Availability)
	add("consistency-models", strings.Join(o.ConsistencyModels, ","))
	add("key-count", o.Keys)
	add("max-writes-per-key", o.WritesPerKey)
	add("max-txn-length", o.MaxTxnLength)
	add("recovery", o.Recovery.Seconds())
	add("timeout", o.Timeout.Seconds())
	add("ready", o.Ready.Seconds())
	add("seed", o.Seed)
	return facts
}

// command returns the command line that repeats the run.
func (o *Options) command() string {
	words := []string{"holdfast", "attack", "maelstrom"}
	for _, f := range o.flags() {
		words = append(words, "--"+f.Name, f.Value)
	}
	if len(o.Args) > 0 {
		words = append(append(words, "--"), o.Args...)
	}
	for i, word := range words {
		words[i] = template.Quote(word)
	}
	return strings.Join(words, " ")
}
