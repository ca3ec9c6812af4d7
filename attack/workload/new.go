package workload

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// The levels of Options.Expect, apart from the isolation levels of the package consistency.
const (
	// Linearizable means that each operation takes effect between its call and its response. For a
	// lock, it means that no two critical sections overlap.
	Linearizable = "linearizable"
	// Durable means that the final reads reflect all acknowledged writes.
	Durable = "durable"
	// Sessions adds to Durable that each client reads its own writes, and that its reads only grow.
	Sessions = "session"
	// Fenced means that the fencing tokens of a lock are unique and increase.
	Fenced = "fenced"
)

const (
	// DefaultSettle is the default of Options.Settle, and CatchUp its default for writes that another
	// node has. CatchUp is longer than the time that common failover managers need to turn an old
	// primary into a replica.
	DefaultSettle = 10 * time.Second
	CatchUp       = 30 * time.Second
	// DefaultHold is the usual value of Options.Hold.
	DefaultHold = 20 * time.Millisecond
	// CheckTimeout bounds the check of a history.
	CheckTimeout = 2 * time.Minute

	maxKeys = 1000
)

// definition describes a built-in workload.
type definition struct {
	name string
	// levels begin with the default, and aliases are further names for them.
	levels  []string
	aliases map[string]string
	// required and optional are the kinds that Options.Operations must and may list.
	required, optional []driver.Kind
	// build gets valid options, with Expect and Operations filled in.
	build func(Options) Workload
}

var objectAliases = map[string]string{string(consistency.Eventual): Durable, string(consistency.StrictSerializable): Linearizable}

var definitions = []definition{
	{
		name: "register", levels: []string{Linearizable, Durable}, aliases: objectAliases,
		required: []driver.Kind{driver.Read, driver.Write}, optional: []driver.Kind{driver.CAS}, build: newRegister,
	},
	{name: "set", levels: []string{Linearizable, Sessions, Durable}, aliases: objectAliases, required: []driver.Kind{driver.Insert, driver.Members}, build: newSet},
	{name: "counter", levels: []string{Linearizable, Durable}, aliases: objectAliases, required: []driver.Kind{driver.Add, driver.Count}, build: newCounter},
	{
		name: "queue", levels: []string{Linearizable, Durable}, aliases: map[string]string{"fifo": Linearizable, "at-least-once": Durable},
		required: []driver.Kind{driver.Enqueue, driver.Dequeue}, build: newQueue,
	},
	{
		name: "list-append", levels: isolationLevels(), aliases: map[string]string{Linearizable: string(consistency.StrictSerializable)},
		required: []driver.Kind{driver.Txn}, build: newTransactions,
	},
	{
		name: "lock", levels: []string{Linearizable, Fenced}, aliases: map[string]string{"exclusive": Linearizable},
		required: []driver.Kind{driver.Acquire, driver.Release}, build: newLock,
	},
	{name: Etcd, levels: []string{Linearizable}, required: []driver.Kind{rpc.Etcd}, build: newEtcd},
}

// isolationLevels returns the names of the isolation levels, from the strongest to the weakest.
func isolationLevels() (names []string) {
	for _, l := range slices.Backward(consistency.Isolation()) {
		names = append(names, string(l))
	}
	return names
}

// Names returns the names of the built-in workloads.
func Names() []string {
	names := make([]string, len(definitions))
	for i := range definitions {
		names[i] = definitions[i].name
	}
	return names
}

// New returns a built-in workload. A mistake in the options is a *driver.SettingError, whose path
// is {"expect"} or {"workload", field}.
func New(o Options) (Workload, error) {
	if o.Custom != nil {
		return newCustom(o)
	}
	i := slices.Index(Names(), o.Name)
	if o.Name == "" {
		return nil, driver.Within(driver.Settingf("name", "the workload is missing: choose %s", suggest.OneOf(Names())), "workload")
	} else if i < 0 {
		return nil, driver.Within(suggest.Unknown("workload", o.Name, Names()), "workload", "name")
	}
	d := &definitions[i]
	var err error
	if o.Expect, err = d.level(o.Expect); err != nil {
		return nil, driver.Within(err, "expect")
	}
	if o.Operations, err = d.kinds(o.Operations); err != nil {
		return nil, driver.Within(err, "workload", "operations")
	}
	if err := o.validate(); err != nil {
		return nil, driver.Within(err, "workload")
	}
	return d.build(o), nil
}

// level returns the canonical name of a level.
func (d *definition) level(name string) (string, error) {
	if name == "" {
		return d.levels[0], nil
	}
	level := strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(name))
	if level = cmp.Or(d.aliases[level], level); slices.Contains(d.levels, level) {
		return level, nil
	}
	var others []string
	for _, other := range definitions {
		if slices.Contains(other.levels, cmp.Or(other.aliases[level], level)) {
			others = append(others, other.name)
		}
	}
	if len(others) > 0 {
		return "", fmt.Errorf("the workload %s cannot check %q: expect %s, or use the workload %s",
			d.name, name, suggest.OneOf(d.levels), suggest.OneOf(others))
	}
	return "", suggest.Unknown("consistency level", name, d.levels)
}

// kinds returns the kinds of operations to issue, in their usual order.
func (d *definition) kinds(chosen []driver.Kind) ([]driver.Kind, error) {
	all := slices.Concat(d.required, d.optional)
	if len(chosen) == 0 {
		return all, nil
	}
	var names []string
	for _, k := range all {
		names = append(names, string(k))
	}
	for _, k := range chosen {
		if !slices.Contains(all, k) {
			return nil, suggest.Unknown("operation", string(k), names)
		}
	}
	for _, k := range d.required {
		if !slices.Contains(chosen, k) {
			return nil, fmt.Errorf("the workload %s needs the operation %s: add it to the list", d.name, k)
		}
	}
	return slices.DeleteFunc(all, func(k driver.Kind) bool { return !slices.Contains(chosen, k) }), nil
}

func (o *Options) validate() error {
	switch {
	case o.Keys < 0 || o.Keys > maxKeys:
		return driver.Settingf("keys", "keys is %d, but must be between 1 and %d", o.Keys, maxKeys)
	case o.Settle < 0:
		return driver.Settingf("settle", "settle must not be negative")
	case o.Hold < 0 || o.Hold > time.Hour:
		return driver.Settingf("hold", "hold is %v, but must be between 0 and 1h", o.Hold)
	case o.Hold != 0 && o.Name != "lock":
		return driver.Settingf("hold", "hold applies only to the workload lock")
	case o.WritesPerKey < 0:
		return driver.Settingf("writes-per-key", "writes-per-key must not be negative")
	case o.MaxSteps < 0 || o.MaxSteps > maxKeys:
		return driver.Settingf("max-steps", "max-steps is %d, but must be between 1 and %d", o.MaxSteps, maxKeys)
	case !(o.Reads >= 0 && o.Reads < 1):
		return driver.Settingf("reads", "the share of reads is %v, but must be at least 0 and less than 1", o.Reads)
	case o.MaxSteps != 0 && o.Name != "list-append":
		return driver.Settingf("max-steps", "max-steps applies only to the workload list-append")
	case o.Reads != 0 && (o.Name == "list-append" || o.Name == "lock"):
		return driver.Settingf("reads", "the workload %s has no share of reads", o.Name)
	case o.Name == Etcd && (o.Keys != 0 || o.WritesPerKey != 0):
		return errors.New("the workload etcd has a fixed set of keys")
	}
	return nil
}

// base has what all built-in workloads have in common.
type base struct {
	options Options
	keys    *keyring
	mix     *mix
}

func newBase(o Options, keys *keyring) base {
	return base{options: o, keys: keys, mix: newMix(&o)}
}

// AllowsStaleReads reports whether a workload checks only its final reads for lost writes.
func AllowsStaleReads(w Workload) bool {
	builtIn, ok := w.(interface{ durable() bool })
	return ok && builtIn.durable()
}

func (b *base) Name() string { return b.options.Name }

func (b *base) Kinds() []driver.Kind { return slices.Clone(b.options.Operations) }

func (b *base) durable() bool { return b.options.durable() }

// durable reports whether reads may be stale until the final reads.
func (o *Options) durable() bool { return o.Expect == Durable || o.Expect == Sessions }

// probeKey is the key of probes, which no workload writes.
const probeKey = "probe"
