package check

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// optional is the value of a flag that remembers whether it was set. Unlike pflag's Changed, it
// also notices a value from the environment or the configuration file.
type optional[T string | int64] struct {
	value T
	set   bool
}

// Set implements pflag.Value.
func (o *optional[T]) Set(text string) (err error) {
	switch value := any(&o.value).(type) {
	case *string:
		*value = text
	case *int64:
		if *value, err = strconv.ParseInt(text, 0, 64); err != nil {
			return errors.New("not a 64-bit integer")
		}
	}
	o.set = true
	return nil
}

// String implements pflag.Value.
func (o *optional[T]) String() string {
	var zero T
	if !o.set && o.value == zero {
		return ""
	}
	return fmt.Sprint(o.value)
}

// Type implements pflag.Value.
func (o *optional[T]) Type() string { return strings.TrimSuffix(fmt.Sprintf("%T", o.value), "64") }

// pointer returns the value, or nil if it was not set.
func (o *optional[T]) pointer() *T {
	if !o.set {
		return nil
	}
	return &o.value
}

// historyOptions are the flags of `check history`.
type historyOptions struct {
	modelName, levelName optional[string]
	initial              optional[string]
	nilRead              string
	total                optional[int64]
	negativeBalances     bool
	steps, mebibytes     optional[int64]
	timeout, keyTimeout  time.Duration
	pictures, report     string

	// model and level are set by validate.
	model model
	level consistency.Level
}

// register adds the flags to the command.
func (o *historyOptions) register(c *cobra.Command) {
	o.modelName.value, o.mebibytes.value = registerModel, linear.DefaultMaxMemory>>20
	flags := c.Flags()
	flags.Var(&o.modelName, "model", "data type of the history: "+inWords(modelNames(false), "or"))
	flags.Var(&o.levelName, "consistency", "level to check: "+inWords(levelNames(allLevels()), "or"))
	flags.Var(&o.initial, "initial", "initial value of every key of registers and transactions (default: none)")
	flags.StringVar(&o.nilRead, "nil", "absent", "meaning of a read of nil in a Jepsen history: absent (the key had no value) or unknown (as in Knossos)")
	flags.Var(&o.total, "total", "sum of all balances of a bank (default: taken from the reads)")
	flags.BoolVar(&o.negativeBalances, "negative-balances", false, "allow the accounts of a bank to be overdrawn")
	flags.DurationVar(&o.timeout, "timeout", 0, "time limit of the whole check (0 = none)")
	flags.DurationVar(&o.keyTimeout, "key-timeout", 0, "time limit for each key or object (0 = none)")
	flags.Var(&o.steps, "max-steps", "step limit of each search (default: depends on the model)")
	flags.Var(&o.mebibytes, "max-memory", "memory limit of the search for each key or object, in MiB")
	flags.StringVar(&o.pictures, "pictures", "", "directory for HTML pictures of the violations")
	flags.StringVar(&o.report, "report", "", "file for an HTML report")
	// HOLDFAST_TIMEOUT is meant for requests and must not cut a check short, and no forgotten setting
	// may weaken a check.
	config.Argument(flags, "timeout", "consistency", "total", "negative-balances")
	for name, values := range map[string][]string{
		"model": modelNames(true), "consistency": levelNames(allLevels()), "nil": {"absent", "unknown"},
	} {
		cobra.CheckErr(c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)))
	}
}

// validate rejects the mistakes that can be seen without reading the history.
func (o *historyOptions) validate() error {
	switch {
	case o.steps.set && o.steps.value < 1, o.mebibytes.value < 1:
		return exit.Usagef("use at least 1 step and 1 MiB", "--max-steps and --max-memory must be positive")
	case o.mebibytes.value > 1<<30:
		return exit.Usagef("give the limit in MiB, not in bytes", "--max-memory %d is too large", o.mebibytes.value)
	case o.timeout < 0 || o.keyTimeout < 0:
		return exit.Usagef("use 0 for no limit", "--timeout and --key-timeout must not be negative")
	case o.nilRead != "absent" && o.nilRead != "unknown":
		return exit.Usagef("use --nil absent or --nil unknown", "invalid --nil %q", o.nilRead)
	}
	m, err := findModel(o.modelName.value)
	if err != nil {
		return err
	}
	return o.use(m)
}

// use selects the model and the level, and rejects the flags that contradict the model (CHECK-6).
func (o *historyOptions) use(m model) error {
	o.model, o.level = m, m.defaultLevel()
	if o.levelName.set {
		next := "use " + inWords(levelNames(m.levels()), "or")
		var err error
		if o.level, err = consistency.Parse(o.levelName.value); err != nil {
			return exit.Usagef(next, "unknown --consistency %q", o.levelName.value)
		}
		if !slices.Contains(m.levels(), o.level) {
			if m.isInvariant() {
				next = "leave it out: this model checks an invariant, which does not depend on a level"
			} else if o.level == consistency.Eventual {
				next += "; eventual is for --model set and --model counter"
			}
			return exit.Usagef(next, "the %s model cannot be checked at the level %s", m.name, o.level)
		}
	}
	switch {
	case m.object != objects.Bank && (o.total.set || o.negativeBalances):
		return exit.Usagef("leave them out, or use --model bank", "--total and --negative-balances do not apply to the %s model", m.name)
	case m.object != "" && o.initial.set:
		return exit.Usagef("leave it out", "--initial is for registers and transactions, not for the %s model", m.name)
	}
	return nil
}

// checkedLevel returns the level that a verdict may claim, or "" for a model that only checks an
// invariant.
func (o *historyOptions) checkedLevel() consistency.Level {
	if o.model.isInvariant() {
		return ""
	}
	return o.level
}

// arguments returns the flags that repeat the check, without those that only select its output.
func (o *historyOptions) arguments() (args []string) {
	for _, f := range []struct {
		name  string
		value any
		set   bool
	}{
		{"model", o.model.name, o.model.name != registerModel},
		{"consistency", o.level, o.levelName.set},
		{"initial", o.initial.value, o.initial.set},
		{"nil", o.nilRead, o.nilRead != "absent"},
		{"total", o.total.value, o.total.set},
		{"timeout", o.timeout, o.timeout > 0},
		{"key-timeout", o.keyTimeout, o.keyTimeout > 0},
		{"max-steps", o.steps.value, o.steps.set},
		{"max-memory", o.mebibytes.value, o.mebibytes.set},
	} {
		if f.set {
			args = append(args, "--"+f.name, fmt.Sprint(f.value))
		}
	}
	if o.negativeBalances {
		args = append(args, "--negative-balances")
	}
	return args
}

// inWords joins names into a phrase such as "a, b or c".
func inWords(names []string, conjunction string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " " + conjunction + " " + names[last]
}
