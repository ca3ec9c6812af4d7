package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Transaction is a list of operations that took effect atomically, or should have.
type Transaction struct {
	ID OpID
	// Client is the process that issued the transaction, for display only.
	Client uint64
	// Call and Return are event numbers from the same sequence as for single operations (HIS-1).
	Call   int64
	Return int64
	// CallTime and ReturnTime are timestamps for display, in nanoseconds.
	CallTime   int64
	ReturnTime int64
	Outcome    Outcome
	// Error is the client's message for an outcome other than OK.
	Error string
	// Ops are in the order of their effects: a read sees what the transaction wrote before it. With
	// an outcome other than OK they are the requested operations, without results.
	Ops []TxnOp
}

// TxnOp is one operation of a transaction.
type TxnOp struct {
	// Kind is Get, Put, Erase, Append or Scan. A condition is recorded as a read.
	Kind Kind
	// Key is at least one byte. For a Scan it is the prefix, which may be empty.
	Key string
	// Value is what a Put writes, what an Append adds, or what a Get has found.
	Value string
	// List is what a Get has found under a key that is a list, in place of Value. A list without
	// elements is not found.
	List []string
	// Found: a Get or an Erase has found the key.
	Found bool
	// FoundUnknown: the response to an Erase does not say whether there was something to remove.
	FoundUnknown bool
	// Version is the version that a Get has found, or the version that a write gave to the key; 0
	// if it is not known.
	Version uint64
	// Pairs are all keys that a Scan has found, in any order.
	Pairs []Pair
}

// Pair is a key that a Scan has found.
type Pair struct {
	Key string
	// Value is what the key had, or List if it is a list.
	Value string
	List  []string
	// Version is 0 if it is not known.
	Version uint64
}

// Writes reports whether the operation may change its key. An Erase that has found nothing does
// not.
func (op *TxnOp) Writes(o Outcome) bool {
	return op.Kind == Put || op.Kind == Append || op.Kind == Erase && (o != OK || op.Found || op.FoundUnknown)
}

// requests returns the operations without their results.
func requests(ops []TxnOp) []TxnOp {
	asked := slices.Clone(ops)
	for i := range asked {
		op := &asked[i]
		*op = TxnOp{Kind: op.Kind, Key: op.Key, Value: op.Value}
		if !op.Kind.CarriesValue() {
			op.Value = ""
		}
	}
	return asked
}

// validate checks one transaction by itself.
func (t *Transaction) validate() error {
	if err := validateEvent(t.ID, t.Call, t.Return, t.Outcome, t.Error); err != nil {
		return err
	}
	for i := range t.Ops {
		op := &t.Ops[i]
		err := op.validate()
		if err == nil && t.Outcome != OK && op.hasResult() {
			err = fmt.Errorf("the outcome is %s, so there must be no result", t.Outcome)
		}
		if err != nil {
			return fmt.Errorf("its operation %d: %w", i+1, err)
		}
	}
	return nil
}

// hasResult reports whether the operation has a result.
func (op *TxnOp) hasResult() bool {
	return op.Found || op.FoundUnknown || op.Version != 0 || len(op.Pairs) > 0
}

func (op *TxnOp) validate() error {
	get, erase := op.Kind == Get, op.Kind == Erase
	switch {
	case !op.Kind.transactional():
		return fmt.Errorf("%s is not allowed in a transaction", op.Kind)
	case op.Key == "" && op.Kind != Scan:
		return errors.New("the key is missing")
	case op.Found && !get && !erase:
		return fmt.Errorf("%s cannot have the field found", op.Kind)
	case op.FoundUnknown && (!erase || op.Found):
		return errors.New("found_unknown is only allowed on an erase without any other result")
	case (op.Value != "" || len(op.List) > 0) && !op.Kind.CarriesValue() && !(get && op.Found):
		return fmt.Errorf("there is a value, but this %s has found none", op.Kind)
	case len(op.List) > 0 && (!get || op.Value != ""):
		return errors.New("a list is only allowed as the result of a get, in place of a value")
	case op.Version != 0 && !op.Found && !op.Kind.CarriesValue():
		return errors.New("there is a version, but nothing was found or written")
	case len(op.Pairs) > 0 && op.Kind != Scan:
		return fmt.Errorf("%s finds no pairs", op.Kind)
	}
	for i := range op.Pairs {
		switch p := &op.Pairs[i]; {
		case p.Key == "" || !strings.HasPrefix(p.Key, op.Key):
			return fmt.Errorf("the scan of %q has found the key %q", op.Key, p.Key)
		case len(p.List) > 0 && p.Value != "":
			return fmt.Errorf("the key %q has both a value and a list", p.Key)
		}
	}
	return nil
}
