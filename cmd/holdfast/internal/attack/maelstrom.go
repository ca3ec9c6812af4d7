package attack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/maelstrom"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/bounded"
)

// maxNodesFile bounds the size of the file that --nodes-file names.
const maxNodesFile = 1 << 20

// maelstromFlags are the flags of `attack maelstrom`. They have Maelstrom's names and units.
type maelstromFlags struct {
	maelstrom.Options
	concurrency, availability, nodesFile string
	// nodeList and singleNodes have the values of --nodes and --node.
	nodeList, singleNodes []string
	nodeCount, testCount  int
}

func maelstromCommand(streams *style.Streams) *cobra.Command {
	o := maelstromFlags{Options: maelstrom.Defaults()}
	c := &cobra.Command{
		Use:   "maelstrom [test] -w WORKLOAD --bin PROGRAM [-- ARGUMENT...]",
		Short: "Test a program that speaks Maelstrom's protocol",
		Long: "Run copies of a program that exchanges JSON messages on standard input and output, as in Maelstrom and the\n" +
			"Gossip Glomers exercises, and check a workload against them. The flags are those of `maelstrom test`.\n\n" +
			"The exit code is 0 for a pass, 10 for a violation, 11 if the run is unknown or inconclusive, 12 if too few\n" +
			"requests succeeded for --availability, and 1 if a node breaks the protocol. See docs/test-your-system/maelstrom.md.",
		Example: "  holdfast attack maelstrom -w echo --bin ./node --node-count 1 --time-limit 10\n" +
			"  holdfast attack maelstrom -w lin-kv --bin ./node --concurrency 2n --rate 100 --nemesis partition,kill",
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.resolve(c, args); err != nil {
				return err
			}
			t := newTerminal(streams)
			t.json = wantsJSON(c)
			return o.run(c.Context(), t)
		},
	}
	o.register(c)
	return c
}

func (o *maelstromFlags) register(c *cobra.Command) {
	f := c.Flags()
	f.StringVarP(&o.Workload, "workload", "w", o.Workload, "the workload: "+strings.Join(maelstrom.Workloads(), ", "))
	f.StringVar(&o.Bin, "bin", "", "the program that each node runs")
	f.IntVar(&o.nodeCount, "node-count", 0, "number of nodes, named n0, n1 and so on; overrides the flags that name nodes")
	f.StringSliceVar(&o.nodeList, "nodes", nil, "names of the nodes (default "+strings.Join(o.Nodes, ",")+")")
	f.StringArrayVarP(&o.singleNodes, "node", "n", nil, "name of one node; may be repeated")
	f.StringVar(&o.nodesFile, "nodes-file", "", "file with the name of a node on each line")
	f.StringVar(&o.concurrency, "concurrency", "1n", "number of clients; 2n means two per node")
	f.Var(inUnits{&o.TimeLimit, time.Second}, "time-limit", "how long the clients run")
	f.Float64Var(&o.Rate, "rate", o.Rate, "requests per second of all clients together; with 0, they send none")
	f.Var(inUnits{&o.Latency, time.Millisecond}, "latency", "mean delay of a message between servers")
	f.StringVar(&o.LatencyDist, "latency-dist", o.LatencyDist, "distribution of the delay: constant, uniform or exponential")
	f.StringSliceVar(&o.Nemesis, "nemesis", nil, "faults to inject: "+strings.Join(maelstrom.Faults(), ", "))
	f.Var(inUnits{&o.NemesisInterval, time.Second}, "nemesis-interval", "length of a fault, and time between faults; shortened to fit the run")
	f.StringVar(&o.Topology, "topology", o.Topology, "topology for broadcast: grid, line, total, tree2, tree3 or tree4")
	f.StringVar(&o.availability, "availability", "", "share of the requests that must succeed: total, or a fraction")
	f.StringSliceVar(&o.ConsistencyModels, "consistency-models", o.ConsistencyModels, "isolation levels that transactions must satisfy")
	f.IntVar(&o.Keys, "key-count", 0, "number of keys in use at a time (0 = the workload's default)")
	f.IntVar(&o.WritesPerKey, "max-writes-per-key", 0, "writes after which a key is replaced (0 = the workload's default)")
	f.IntVar(&o.MaxTxnLength, "max-txn-length", 0, "most steps in a transaction (0 = the workload's default)")
	f.IntVar(&o.testCount, "test-count", 1, "repeat the test with consecutive seeds, until a run does not pass")
	f.BoolVar(&o.LogStderr, "log-stderr", false, "show the standard error of the nodes")
	f.BoolVar(&o.LogSend, "log-net-send", false, "show each message when it is sent")
	f.BoolVar(&o.LogReceive, "log-net-recv", false, "show each message when it is delivered")
	f.Var(inUnits{&o.Recovery, time.Second}, "recovery", "time that sets, counters and logs get to converge at the end")
	f.Var(inUnits{&o.Timeout, time.Second}, "timeout", "how long a client waits for a reply")
	f.Var(inUnits{&o.Ready, time.Second}, "ready", "how long the nodes may take to answer init and to serve")
	f.Uint64Var(&o.Seed, "seed", 0, "seed for the faults and the requests (0 = random)")
	f.StringVar(&o.Dir, "dir", o.Dir, "directory for saved runs")
	// Maelstrom inherits these flags from Jepsen, and scripts may pass them.
	for _, name := range []string{"no-ssh", "leave-db-running", "logging-json", "strict-host-key-checking"} {
		f.Bool(name, false, "ignored")
		f.Lookup(name).Hidden = true
	}
	for _, name := range []string{"username", "password", "ssh-private-key"} {
		f.String(name, "", "ignored")
		f.Lookup(name).Hidden = true
	}
}

// resolve completes and validates the options, once the flags have been parsed.
func (o *maelstromFlags) resolve(c *cobra.Command, args []string) (err error) {
	if o.Args, err = programArguments(args, c.ArgsLenAtDash()); err != nil {
		return err
	}
	if err := exit.CheckRange("--test-count", o.testCount, 1, 1_000_000, ""); err != nil {
		return err
	}
	if o.Nodes, err = o.nodes(c); err != nil {
		return flagMistake(err)
	}
	if o.Clients, err = maelstrom.ParseConcurrency(o.concurrency, len(o.Nodes)); err != nil {
		return flagMistake(err)
	}
	if o.Availability, err = maelstrom.ParseAvailability(o.availability); err != nil {
		return flagMistake(err)
	}
	o.Nemesis, o.ConsistencyModels = trimAll(o.Nemesis), trimAll(o.ConsistencyModels)
	return flagMistake(o.Validate())
}

// programArguments returns the arguments for the nodes: those after the word test, as in Maelstrom,
// and those after "--", whose position is dash, or -1.
func programArguments(args []string, dash int) ([]string, error) {
	if dash < 0 {
		dash = len(args)
	}
	for _, arg := range args[:dash] {
		// A command in the Gossip Glomers has "–-nemesis". Maelstrom passes that to the program, and
		// so tests without the faults that the user asked for.
		if strings.HasPrefix(arg, "–") || strings.HasPrefix(arg, "—") {
			return nil, exit.Usagef("write --"+strings.TrimLeft(arg, "–—-")+" with two hyphens", "%q begins with a typographic dash", arg)
		}
	}
	switch {
	case dash == 0:
		return args, nil
	case args[0] == "test":
		return args[1:], nil
	case args[0] == "serve":
		return nil, exit.Usagef("open report.html in the directory of a run", "reports are files, and need no server")
	}
	return nil, exit.Usagef("put the arguments of the program after --", "unexpected argument %q", args[0])
}

// nodes returns the names of the nodes. As in Maelstrom, --node-count overrides the flags that name
// nodes, and those add up.
func (o *maelstromFlags) nodes(c *cobra.Command) (maelstrom.Names, error) {
	given := c.Flags().Changed
	if given("node-count") {
		return maelstrom.Numbered(o.nodeCount)
	}
	if !given("nodes-file") && !given("nodes") && !given("node") {
		return o.Nodes, nil
	}
	var file []byte
	if given("nodes-file") {
		var err error
		if file, err = bounded.ReadFile(o.nodesFile, maxNodesFile); err != nil {
			return nil, driver.Within(err, "nodes-file")
		}
	}
	return slices.Concat(strings.Fields(string(file)), trimAll(o.nodeList), o.singleNodes), nil
}

// trimAll removes the spaces around the elements of a list such as "a, b".
func trimAll(list []string) []string {
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	return list
}

func (o *maelstromFlags) run(ctx context.Context, t *terminal) error {
	o.Log, o.Progress = t.log, t.progress
	for run := 1; ; run++ {
		res, err := maelstrom.Run(ctx, o.Options)
		if mistake := flagMistake(err); mistake != nil {
			return mistake
		}
		if err := t.finish(res, err); err != nil || run == o.testCount {
			return err
		}
		o.Seed = res.Seed + 1
	}
}

// flagMistake returns a usage error if err is a mistake in an option, and otherwise nil.
func flagMistake(err error) error {
	if mistake, ok := errors.AsType[*driver.SettingError](err); ok {
		return exit.Usagef("`holdfast attack maelstrom --help` describes all flags", "--%s: %v", mistake.Path[0], mistake)
	}
	return nil
}

// inUnits is a flag for a duration that is given as a number of units, or with a unit of its own.
type inUnits struct {
	value *time.Duration
	unit  time.Duration
}

func (u inUnits) String() string {
	return strconv.FormatFloat(float64(*u.value)/float64(u.unit), 'f', -1, 64)
}

func (u inUnits) Type() string {
	if u.unit == time.Millisecond {
		return "milliseconds"
	}
	return "seconds"
}

func (u inUnits) Set(text string) error {
	d, err := time.ParseDuration(text)
	// The bounds exclude NaN, and numbers that would overflow.
	if n, notNumber := strconv.ParseFloat(text, 64); notNumber == nil && n > -1e9 && n < 1e9 {
		d, err = time.Duration(n*float64(u.unit)), nil
	}
	if err != nil {
		return fmt.Errorf("use a number of %s, or a duration such as 1m30s", u.Type())
	}
	*u.value = d
	return nil
}
