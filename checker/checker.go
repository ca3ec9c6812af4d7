package checker

import (
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/checker/consistency"
)

// T is the part that New needs of *testing.T. The methods Logf, Deadline, Name and ArtifactDir are
// used too, if they exist.
type T interface {
	Helper()
	Errorf(format string, args ...any)
	Cleanup(f func())
}

// History records what the clients of a system saw. It is safe for concurrent use.
type History struct {
	t T

	mu sync.Mutex
	// event is the number of the newest call or return.
	event int64
	// ops are the single operations and the transactions.
	ops []*operation
	settings
	misuse *misuse
	judged bool
}

// settings specify how a history is checked.
type settings struct {
	level    consistency.Level
	timeout  time.Duration
	notFound []func(error) bool
	banks    map[string]bank
	// models has the model of each object of Do.
	models map[string]*porcupine.Model
}

// DefaultTimeout is the time limit of a check unless History.Timeout sets another.
const DefaultTimeout = 2 * time.Minute

// New returns an empty history, which is checked when the test ends.
func New(t T) *History {
	t.Helper()
	h := &History{t: t, settings: settings{
		level: consistency.StrictSerializable, timeout: DefaultTimeout,
		banks: map[string]bank{}, models: map[string]*porcupine.Model{},
	}}
	t.Cleanup(func() {
		t.Helper()
		h.Judge()
	})
	return h
}

// Consistency sets the level that the whole history must satisfy. The default is
// consistency.StrictSerializable, which is linearizability for single operations.
//
// The weaker isolation levels apply to keys, lists and transactions, and down to snapshot isolation
// also to banks. consistency.Eventual applies to sets and counters (see Read.Final). The test fails
// if the history has objects to which the level does not apply: record those in a second History.
func (h *History) Consistency(level consistency.Level) {
	h.t.Helper()
	if level.Strict() {
		level = consistency.StrictSerializable
	}
	level, err := consistency.Parse(string(level))
	if err != nil {
		h.t.Errorf("checker: %v", err)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.level = level
}

// Timeout sets the time limit of the check, in place of DefaultTimeout. A limit of 0 means none. In
// any case the check ends shortly before the deadline of the test (go test -timeout). A check that
// reaches its limit fails the test.
func (h *History) Timeout(limit time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.timeout = limit
}

// nextEvent returns the number of a new event. The caller holds the lock.
func (h *History) nextEvent() int64 {
	h.event++
	return h.event
}

// begin records the call of an operation, or of a statement if tx is not nil. It encodes the given
// values into op.value and op.operand. Exported methods must call it directly, since it attributes
// the operation to the caller of its caller.
func (h *History) begin(tx *Tx, op *operation, values ...any) call {
	var site [1]uintptr
	runtime.Callers(3, site[:])
	op.site = site[0]
	err := op.setArguments(values)

	h.mu.Lock()
	defer h.mu.Unlock()
	op.call = h.nextEvent()
	switch {
	case tx == nil:
		h.ops = append(h.ops, op)
	case tx.op.ret != 0:
		err = errors.New("a statement is recorded after the end of its transaction")
	default:
		tx.op.statements = append(tx.op.statements, op)
	}
	if err != nil && h.misuse == nil {
		h.misuse = &misuse{op, err}
	}
	return call{h, op}
}

// misuse is the first operation that could not be recorded. The check reports it.
type misuse struct {
	op  *operation
	err error
}

// setArguments encodes the arguments of an operation. Writing nil deletes a key, and expecting nil
// means that the key must not exist.
func (op *operation) setArguments(values []any) error {
	fields := [...]*string{&op.value, &op.operand}
	for i, v := range values {
		text, present, err := encode(v)
		if err != nil {
			return err
		}
		*fields[i] = text
		switch {
		case present:
		case op.kind == kindPut:
			op.kind = kindDelete
		case op.kind == kindSwap && i == 0:
			op.deletes = true
		case op.kind == kindSwap:
			op.kind = kindCreate
		case op.kind == kindFirst:
			op.missing = true
		}
	}
	return nil
}

// call is an operation that has begun.
type call struct {
	h  *History
	op *operation
}

// end records the end of the operation. It returns an error if the test misuses the API. The
// exported methods report that error, so that only they need to call T.Helper, which is slow.
func (c call) end(r result, err error) error {
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	if c.op.ret != 0 {
		return errors.New("the end of an operation is reported twice")
	}
	c.op.ret, c.op.err, c.op.result = c.h.nextEvent(), err, r
	return nil
}

func (c call) reject(err error) {
	c.h.t.Helper()
	c.h.t.Errorf("checker: %v", err)
}

// Write is an operation that changes something, and whose response carries no result.
type Write struct{ call }

// Done records the end of the operation.
func (w *Write) Done(err error) {
	if err := w.end(result{}, err); err != nil {
		w.h.t.Helper()
		w.reject(err)
	}
}

// Attempt is an operation that takes effect only if a condition holds.
type Attempt struct{ call }

// Done records the end of the operation. A nil error means that the condition held.
func (a *Attempt) Done(err error) {
	if err := a.end(result{yes: err == nil}, err); err != nil {
		a.h.t.Helper()
		a.reject(err)
	}
}

// Did records the end of the operation, and whether its condition held.
func (a *Attempt) Did(yes bool, err error) {
	if err := a.end(result{yes: yes && err == nil}, err); err != nil {
		a.h.t.Helper()
		a.reject(err)
	}
}
