package maelstrom

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/attack/workload"
)

// workloads create the workloads from valid options.
var workloads = map[string]func(*Options) (workload.Workload, error){
	"echo":            func(o *Options) (workload.Workload, error) { return echo{stateless{"echo", "echo"}, o.Nodes}, nil },
	"unique-ids":      func(*Options) (workload.Workload, error) { return uniqueIDs{stateless{"unique-ids", "generate"}}, nil },
	"broadcast":       newSet,
	"g-set":           newSet,
	"g-counter":       newCounter,
	"pn-counter":      newCounter,
	"lin-kv":          newRegisters,
	"txn-list-append": newTransactions,
	"txn-rw-register": newTransactions,
	"kafka": func(o *Options) (workload.Workload, error) {
		return newKafka(cmp.Or(o.Keys, 4), cmp.Or(o.WritesPerKey, 128), o.Recovery), nil
	},
}

// newWorkload returns the workload for valid options.
func newWorkload(o *Options) (workload.Workload, error) {
	if o.Rate == 0 {
		return idle{stateless{o.Workload, initOnly}}, nil
	}
	return workloads[o.Workload](o)
}

// Workloads returns the names of the workloads.
func Workloads() []string { return slices.Sorted(maps.Keys(workloads)) }

// keyName numbers the keys of a workload. Many programs assume that keys are integers.
func keyName(n int) string { return strconv.Itoa(n + 1) }

// newSet returns a set whose final reads are repeated until they are complete, or until the
// recovery time has passed.
func newSet(o *Options) (workload.Workload, error) {
	// Each read returns the whole set, so the history would grow with the square of the number of
	// operations. Long runs read less often, which keeps it at about this many elements.
	const elements = 10e6
	operations := o.Rate * o.TimeLimit.Seconds()
	return workload.New(workload.Options{
		Name: "set", Expect: workload.Durable, SingleKey: true, Settle: max(o.Recovery, time.Nanosecond),
		Reads: min(0.5, 2*elements/(operations*operations)),
	})
}

// newCounter returns a counter whose final reads follow the recovery time, and are not repeated
// throughout it. Unlike a set, a wrong counter may pass through the right value, and many reads
// would hide the staleness of seq-kv.
func newCounter(o *Options) (workload.Workload, error) {
	return workload.New(workload.Options{
		Name: "counter", Expect: workload.Durable, SingleKey: true, Settle: time.Nanosecond,
		Reads: 0.5, Negative: o.Workload == "pn-counter",
	})
}

// wait returns the time between the end of the faults and the first final read.
func (o *Options) wait() time.Duration {
	if o.Rate > 0 && (o.Workload == "g-counter" || o.Workload == "pn-counter") {
		return o.Recovery
	}
	return 0
}

func newRegisters(o *Options) (workload.Workload, error) {
	return workload.New(workload.Options{Name: "register", Keys: o.Keys, KeyName: keyName, WritesPerKey: o.WritesPerKey, Reads: 0.4})
}

func newTransactions(o *Options) (workload.Workload, error) {
	level, err := o.level()
	if err != nil {
		return nil, err
	}
	return workload.New(workload.Options{
		Name: "list-append", Expect: string(level), Registers: o.Workload == "txn-rw-register",
		Keys: o.Keys, KeyName: keyName, WritesPerKey: o.WritesPerKey, MaxSteps: o.MaxTxnLength,
	})
}
