package check

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/jepsen"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// loaded is a history that is ready to be checked.
type loaded struct {
	check check
	// options are the options of the command, with the model that was finally chosen.
	options historyOptions
	// notes say what was ambiguous in the file, and which flags have no effect on it (CHECK-6).
	notes []string
}

// load converts the input to the model, and chooses the checker.
func load(in *input, path string, o historyOptions) (*loaded, error) {
	l := &loaded{options: o}
	var err error
	switch {
	case in.native == nil && o.model.object == "":
		err = l.fromJepsen(in.jepsen, path)
	case in.native == nil:
		err = l.useObjects(in.jepsen, path)
	case o.model.object != "":
		err = exit.With(exit.Failure, fmt.Errorf("cannot check %s as --model %s: it is in Holdfast's own format, which has only "+
			"registers and transactions", path, o.model.name), "leave out --model")
	default:
		l.noteIf(o.nilRead != "absent", "--nil has no effect, because only Jepsen histories have reads of nil")
		l.useHistory(in.native)
	}
	return l, err
}

func (l *loaded) noteIf(condition bool, format string, args ...any) {
	if condition {
		l.notes = append(l.notes, fmt.Sprintf(format, args...))
	}
}

// fromJepsen loads registers or transactions. Without --model, a file that can only be a history of
// strings is loaded as such: its puts and gets look like those of a key-value store to the user.
func (l *loaded) fromJepsen(file *jepsen.File, path string) error {
	o := &l.options
	h, notes, err := file.History(jepsen.Options{NilIsUnknown: o.nilRead == "unknown"})
	if err == nil {
		l.notes = notes
		l.useHistory(h)
		return nil
	}
	fitting := file.Models()
	if o.modelName.set || !slices.Equal(fitting, []objects.Model{objects.String}) {
		return misfit(path, err, fitting)
	}
	if err := o.use(objectModel(objects.String)); err != nil {
		return err
	}
	l.notes = []string{"the history fits only --model string, so it is checked with that model"}
	return l.useObjects(file, path)
}

// useHistory chooses between the checkers of registers and of transactions. Only the latter knows
// the weaker isolation levels, and it treats a single operation as a transaction.
func (l *loaded) useHistory(h *history.History) {
	o := &l.options
	l.noteIf(o.model.transactional && len(h.Transactions) == 0 && len(h.Operations) > 0,
		"--model %s is for transactions, but the history has only single operations, which are checked as registers", o.model.name)
	if len(h.Transactions) == 0 && o.level.Strict() {
		l.check = checkRegisters(h, o)
		return
	}
	l.noteIf(!o.model.transactional && o.model.name != registerModel && len(h.Transactions) > 0,
		"--model %s is for single operations, but the history has transactions, which are checked as such", o.model.name)
	l.noteIf(o.keyTimeout > 0, "--key-timeout has no effect, because isolation is checked on all keys together: use --timeout")
	l.noteIf(o.mebibytes.set, "--max-memory has no effect on a check of isolation: use --max-steps or --timeout")
	l.check = checkTransactions(h, o)
}

func (l *loaded) useObjects(file *jepsen.File, path string) error {
	o := &l.options
	ops, notes, err := file.Objects(o.model.object)
	if err != nil {
		fitting := file.Models()
		if slices.Contains(fitting, o.model.object) {
			return unreadable(path, err)
		}
		if len(fitting) == 0 {
			if _, _, other := file.History(jepsen.Options{}); other == nil {
				return exit.With(exit.Failure, fmt.Errorf("cannot check %s: %w", path, err),
					"this looks like a history of registers or transactions: leave out --model")
			}
		}
		return misfit(path, err, fitting)
	}
	l.notes = append(l.notes, notes...)
	l.noteIf(o.model.eventual && !o.levelName.set,
		"--model %s is checked for eventual consistency; --consistency linearizable asks for more", o.model.name)
	l.noteIf(o.nilRead != "absent", "--nil has no effect on the %s model", o.model.name)
	l.check = checkObjects(ops, o)
	return nil
}

// misfit is the error for a file that does not fit the requested model. It suggests the models that
// the file does fit.
func misfit(path string, err error, fitting []objects.Model) error {
	if len(fitting) == 0 {
		return unreadable(path, err)
	}
	var flags []string
	for _, m := range fitting {
		flags = append(flags, "--model "+string(m))
	}
	next := "use " + flags[0] + ", which fits this history"
	if len(flags) > 1 {
		next += "; it also fits " + inWords(flags[1:], "and")
	}
	return exit.With(exit.Failure, fmt.Errorf("cannot check %s: %w", path, err), next)
}
