package crosscheck

import "github.com/holdfastdb/holdfast/checker/history"

// register is the state of one key. The zero value is a key that was never written.
type register struct {
	present bool
	value   string
	// version belongs to the last write. Until a response has shown it, it is only a lower bound.
	version uint64
	shown   bool
}

// step executes an operation, and reports whether that can have produced its response. An operation
// with an unknown outcome has no response, and is executed only where it changes the key.
func (r register) step(op *history.Operation) (register, bool) {
	response := op.Result
	unknown := op.Outcome == history.Unknown
	switch {
	case op.Kind == history.Put:
		return r.write(true, op.Value, response.Version)
	case op.Kind == history.Erase && response.FoundUnknown && !r.present:
		return r, true
	case op.Kind == history.Erase && (response.Found || response.FoundUnknown || unknown):
		next, ok := r.write(false, "", response.Version)
		return next, ok && r.present
	case op.Kind.Conditional() && (response.Swapped || unknown):
		matched, holds := r.condition(op)
		next, ok := matched.write(true, op.Value, response.Version)
		return next, ok && holds
	case op.Kind.Conditional():
		next, ok := r.read(response.Found, response.Value, response.Version)
		_, holds := next.condition(op)
		return next, ok && !holds
	default: // a get, or an erase that found nothing
		return r.read(response.Found, response.Value, response.Version)
	}
}

// write replaces the state, which raises the version. A version of 0 was not reported.
func (r register) write(present bool, value string, version uint64) (register, bool) {
	if version == 0 {
		return register{present: present, value: value, version: r.version + 1}, true
	}
	return register{present: present, value: value, version: version, shown: true}, version > r.version
}

// read reports whether the key can be in a state. A version of 0 was not reported.
func (r register) read(present bool, value string, version uint64) (register, bool) {
	same := present == r.present && value == r.value
	if version == 0 {
		return r, same
	}
	possible := version == r.version || (version > r.version && !r.shown)
	return register{present: present, value: value, version: version, shown: true}, same && possible
}

// condition reports whether the condition of a write can hold.
func (r register) condition(op *history.Operation) (register, bool) {
	switch op.Kind {
	case history.CASValue:
		return r.read(true, op.ExpectValue, 0)
	case history.CASVersion:
		return r.read(true, r.value, op.ExpectVersion)
	default:
		return r, !r.present
	}
}
