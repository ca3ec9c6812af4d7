package machine

import (
	"errors"
	"fmt"
)

// ErrDamaged is wrapped by errors about engine records that no machine could have written. The
// replica has lost durable state, and must be rebuilt from the rest of its group.
var ErrDamaged = errors.New("machine: the engine's records are damaged")

// rebuildAdvice ends the message of an error that an operator has to act on. The replica may be
// the last copy, so it must not be deleted.
const rebuildAdvice = "keep the data directory, and run `holdfast check data` on it, which says how to rebuild the replica"

// damageError wraps ErrDamaged without adding its text to the message.
type damageError struct{ err error }

func (e *damageError) Error() string   { return e.err.Error() }
func (e *damageError) Unwrap() []error { return []error{e.err, ErrDamaged} }

func damagef(format string, args ...any) error {
	return &damageError{fmt.Errorf(format, args...)}
}
