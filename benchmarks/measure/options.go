package measure

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
)

// Commands.
const (
	Compare   = "compare"
	Apps      = "apps"
	Kube      = "kube"
	APIServer = "apiserver"
	Failover  = "failover"
	Overload  = "overload"
	Growth    = "growth"
	Size      = "size"
	Backup    = "backup"
	Watch     = "watch"
	Txn       = "txn"
	Redis     = "redis"
	Table     = "table"
)

// Options are what the command line asks for.
type Options struct {
	Command string
	// Stores are the names of the stores to measure.
	Stores []string
	// Workloads select the workloads of Apps, Kube and APIServer. If there are none, all are measured.
	Workloads []string
	Rounds    int
	// Clients are the numbers of operations in progress to measure with.
	Clients []int
	// Keys are the numbers of keys to measure with, ascending.
	Keys      []int
	ValueSize int
	// Duration is the length of one measurement.
	Duration time.Duration
	// Bandwidth limits the links between the servers, and Deadline each put. Only Overload has them.
	Bandwidth string
	Deadline  time.Duration
	// JSON is the file for all results, "" for none.
	JSON string
	// Dir is the parent of the directories of servers.
	Dir string
	// Holdfast is the path of the program, "" if it is to be built.
	Holdfast string
	// Baseline is the path of another version of the program, "" for none.
	Baseline string
	// APIServer is the path of kube-apiserver, for the command of that name.
	APIServer string
	// Files are the arguments of Table.
	Files []string
}

const (
	// maxValue is Holdfast's limit, and NATS' default.
	maxValue = 1 << 20
	// maxNumber is more keys than a disk holds.
	maxNumber = 1_000_000_000
)

const usageText = `Measures Holdfast beside other stores on this machine.

  go run . [FLAGS]            throughput, and what an operation costs
  go run . apps [FLAGS]       lists, watches, locks, transactions and expiry, beside puts and gets
  go run . kube [FLAGS]       the requests that Kubernetes sends to etcd
  go run . apiserver [FLAGS]  how fast a real kube-apiserver starts, and updates objects
  go run . failover [FLAGS]   time from a kill -9 until every key can be written again
  go run . overload [FLAGS]   puts that meet their deadlines at three times the peak rate
  go run . growth [FLAGS]     memory, disk, restart and throughput with more and more keys
  go run . size [FLAGS]       throughput with many keys, relative to that with few
  go run . backup [FLAGS]     time of a backup and of a restore, and what clients notice of a backup
  go run . watch [FLAGS]      what 1,000 watches cost that share the keys, and when events come
  go run . txn [FLAGS]        transactions that put two keys, beside puts
  go run . redis [FLAGS]      the port for Redis clients beside Redis: pipelines and a rate limiter
  go run . table FILE...      tables of the results that --json wrote, all together
`

// Parse reads the command line. It explains the flags on out if it returns flag.ErrHelp.
func Parse(args, stores []string, out io.Writer) (Options, error) {
	usual := slices.DeleteFunc(slices.Clone(stores), func(name string) bool { return name == "holdfast-256" })
	o := Options{Command: Compare, Stores: usual, Keys: []int{100_000}}
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		o.Command, args = args[0], args[1:]
	}
	switch o.Command {
	case Compare:
		o.Rounds, o.Clients = 3, []int{64, 256}
	case Apps:
		o.Rounds, o.Clients, o.Stores = 3, []int{256}, []string{reference, "etcd"}
	case Kube:
		o.Rounds, o.Clients, o.Keys, o.Stores = 3, []int{0}, []int{30_000}, []string{etcdPort, "etcd"}
		stores = o.Stores
	case APIServer:
		o.Rounds, o.Clients, o.Keys, o.Stores = 1, []int{32}, []int{50_000}, []string{etcdPort, "etcd"}
		stores = o.Stores
	case Failover:
		o.Rounds = 10
	case Overload:
		o.Rounds = 3
		o.Clients = []int{32}
		o.Stores = []string{reference, etcdPort, "etcd"}
		stores = append([]string{"holdfast-1", "holdfast-grpc"}, o.Stores...)
	case Growth:
		o.Rounds, o.Clients, o.Keys = 1, []int{256}, []int{100_000, 1_000_000}
	case Size:
		o.Rounds, o.Clients, o.Keys, o.Stores = 1, []int{256}, []int{100_000, 3_000_000}, []string{reference}
	case Backup:
		o.Rounds, o.Clients, o.Keys, o.Stores = 1, []int{64}, []int{2_500_000}, []string{reference}
	case Watch:
		o.Rounds, o.Clients, o.Stores = 3, []int{64}, []string{reference}
	case Txn:
		o.Rounds, o.Clients, o.Stores = 3, []int{256}, []string{reference, "etcd"}
	case Redis:
		o.Rounds, o.Clients, o.Stores = 3, []int{50}, []string{reference, "redis"}
		stores = o.Stores
	case Table:
		if len(args) == 0 || strings.HasPrefix(args[0], "-") {
			return o, errors.New("table: name the files that --json wrote")
		}
		o.Files = args
		return o, nil
	default:
		return o, fmt.Errorf("there is no command %q: use apps, kube, apiserver, failover, overload, growth, size, backup, watch, txn, redis, table, or none to compare throughput", o.Command)
	}
	f := o.flags(stores)
	f.SetOutput(io.Discard) // errors are printed once, by the caller
	err := f.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(out, "%s\nFlags of %s; lists are separated by commas:\n", usageText, o.Command)
		f.SetOutput(out)
		f.PrintDefaults()
	}
	if err == nil && f.NArg() > 0 {
		err = fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	if err == nil {
		err = o.check()
	}
	if o.Baseline != "" {
		o.Stores = append(slices.Clip(o.Stores), Baseline)
	}
	return o, err
}

// flags returns the flags of the command, whose defaults are in o.
func (o *Options) flags(stores []string) *flag.FlagSet {
	f := flag.NewFlagSet(o.Command, flag.ContinueOnError)
	f.Func("stores", "which `STORES` (default "+strings.Join(o.Stores, ",")+")", list(&o.Stores, oneOf(stores)))
	f.IntVar(&o.Rounds, "rounds", o.Rounds, "how often each store has its turn")
	valueSize := 256
	onlyEtcdAPI := o.Command == Kube || o.Command == APIServer
	if onlyEtcdAPI {
		valueSize = 2048
	}
	if o.Command == Overload {
		valueSize = 8192
		f.StringVar(&o.Bandwidth, "bandwidth", "10Mbit", "`LIMIT` for each direction between two servers")
		f.DurationVar(&o.Deadline, "deadline", 2*time.Second, "of each put")
	}
	f.IntVar(&o.ValueSize, "value-size", valueSize, "`BYTES` of each value")
	f.StringVar(&o.JSON, "json", "", "`FILE` to which all results are written, one JSON object in each line")
	f.StringVar(&o.Dir, "dir", "/var/tmp", "`DIRECTORY` for temporary data, on the disk to measure")
	f.StringVar(&o.Holdfast, "holdfast", "", "`PROGRAM` to measure (default: built from this checkout)")
	if o.Command != Redis && !onlyEtcdAPI {
		f.StringVar(&o.Baseline, "baseline", "", "`PROGRAM` of another version to measure too; it is an error if it needs clearly less CPU time")
	}
	if o.Command == Failover {
		return f
	}
	duration, warming := 2*time.Second, "after a second"
	if o.Command == Watch {
		duration, warming = 400*time.Millisecond, "after a quarter of it"
	}
	if o.Command == Size {
		duration, warming = 5*time.Second, "after a twentieth of it"
	}
	if o.Command == Backup || o.Command == APIServer {
		duration = 10 * time.Second
	}
	if o.Command == Overload {
		duration = 10 * time.Second
		warming = "after a few seconds"
	}
	if appsOf[o.Command] != nil {
		warming = "after a short time"
		f.Func("workloads", "which `WORKLOADS`, by their names or by the part before the hyphen (default all)", list(&o.Workloads, o.appWord))
	}
	f.DurationVar(&o.Duration, "duration", duration, "of each measurement, "+warming+" to warm up")
	keys, clients := "number of `KEYS`", "`CLIENTS` that wait for a response at the same time"
	if o.Command == Growth || o.Command == Size {
		keys = "numbers of `KEYS`, ascending"
	}
	if o.Command == Compare || o.Command == Txn {
		clients = "numbers of " + clients
	}
	f.Func("keys", keys+" (default "+join(o.Keys)+")", list(&o.Keys, positive))
	if o.Command != Kube { // Each of its workloads has its own number.
		f.Func("clients", clients+" (default "+join(o.Clients)+")", list(&o.Clients, positive))
	}
	return f
}

// check finds values that do not go together or are out of range.
func (o *Options) check() error {
	if _, err := nemesis.ParseBandwidth(o.Bandwidth); o.Command == Overload && err != nil {
		return fmt.Errorf("--bandwidth: %w", err)
	}
	switch {
	case o.Command == Overload && (o.Deadline <= 0 || o.Deadline > operationTimeout):
		return fmt.Errorf("--deadline must be positive and at most %v, not %v", operationTimeout, o.Deadline)
	case o.Rounds < 1:
		return fmt.Errorf("--rounds must be at least 1, not %d", o.Rounds)
	case o.ValueSize < 1 || o.ValueSize > maxValue:
		return fmt.Errorf("--value-size must be from 1 to %d, not %d", maxValue, o.ValueSize)
	case o.Command != Failover && o.Duration <= 0:
		return fmt.Errorf("--duration must be positive, not %v", o.Duration)
	case o.Command == Size && len(o.Keys) != 2:
		return fmt.Errorf("--keys must be two numbers for size, not %s", join(o.Keys))
	case o.Command != Growth && o.Command != Size && len(o.Keys) > 1:
		return fmt.Errorf("--keys must be one number, not %s; growth takes several", join(o.Keys))
	case o.Command != Compare && o.Command != Txn && len(o.Clients) > 1:
		return fmt.Errorf("--clients must be one number for %s, not %s", o.Command, join(o.Clients))
	case !slices.IsSorted(o.Keys):
		return fmt.Errorf("--keys must ascend, not %s", join(o.Keys))
	}
	return nil
}

// list reads values that are separated by commas.
func list[T any](into *[]T, read func(string) (T, error)) func(string) error {
	return func(text string) error {
		*into = nil
		for item := range strings.SplitSeq(text, ",") {
			value, err := read(item)
			if err != nil {
				return err
			}
			*into = append(*into, value)
		}
		return nil
	}
}

// join is the reverse of list.
func join(numbers []int) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(numbers), " ", ","), "[]")
}

func oneOf(known []string) func(string) (string, error) {
	return func(text string) (string, error) {
		if !slices.Contains(known, text) {
			return "", fmt.Errorf("%q is none of %s", text, strings.Join(known, ", "))
		}
		return text, nil
	}
}

func positive(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxNumber {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", text, maxNumber)
	}
	return n, nil
}
