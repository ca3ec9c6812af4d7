package history

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// validate checks one operation by itself.
func (op *Operation) validate() error {
	if err := validateEvent(op.ID, op.Call, op.Return, op.Outcome, op.Error); err != nil {
		return err
	}
	switch {
	case !op.Kind.single():
		return errors.New("the kind is missing or not known")
	case op.Key == "":
		return errors.New("the key is missing")
	}
	if err := op.Input.validate(); err != nil {
		return err
	}
	return op.validateResult()
}

// validateEvent checks what operations and transactions have in common.
func validateEvent(id OpID, call, ret int64, outcome Outcome, message string) error {
	switch {
	case id < 1:
		return fmt.Errorf("id %d is below 1", id)
	case call < 1:
		return fmt.Errorf("call %d is below 1", call)
	case !outcome.valid():
		return errors.New("the outcome is missing or not known")
	case outcome == Unknown && ret != Never:
		return errors.New("the outcome is unknown, so there must be no return")
	case outcome != Unknown && (ret <= call || ret == Never):
		return fmt.Errorf("the return must come after the call at %d", call)
	case outcome == OK && message != "":
		return errors.New("the outcome is ok, so there must be no error")
	}
	return nil
}

func (in *Input) validate() error {
	switch {
	case in.Value != "" && !in.Kind.CarriesValue():
		return fmt.Errorf("%s writes no value", in.Kind)
	case in.ExpectValue != "" && in.Kind != CASValue:
		return fmt.Errorf("%s expects no value", in.Kind)
	case in.ExpectVersion != 0 && in.Kind != CASVersion:
		return fmt.Errorf("%s expects no version", in.Kind)
	case in.ExpectVersion == 0 && in.Kind == CASVersion:
		return errors.New("the expected version is missing")
	case in.Stale && in.Kind != Get:
		return fmt.Errorf("%s cannot be stale, only get can", in.Kind)
	}
	return nil
}

func (op *Operation) validateResult() error {
	r := &op.Result
	if op.Outcome != OK {
		if r.Found || r.FoundUnknown || r.Swapped || r.Value != "" || r.Version != 0 {
			return fmt.Errorf("the outcome is %s, so there must be no result", op.Outcome)
		}
		return nil
	}
	switch {
	case r.FoundUnknown && (op.Kind != Erase || r.Found || r.Version != 0):
		return errors.New("found_unknown is only allowed on an erase without any other result")
	case r.Swapped && !op.Kind.Conditional():
		return fmt.Errorf("%s cannot have swapped", op.Kind)
	case r.Swapped && r.Found:
		return errors.New("a write that swapped reports no state it found")
	case r.Found && op.Kind == Put:
		return errors.New("put reports no state it found")
	case r.Value != "" && (op.Kind == Erase || !r.Found):
		return errors.New("there is a result value where none was found")
	case r.Version == 0 && r.Found && op.Kind == CASVersion:
		return errors.New("a cas_version that did not swap must report the actual version")
	case r.Version != 0 && !r.Found && !op.Wrote():
		return errors.New("there is a result version, but nothing was found or written")
	}
	return nil
}

// event is the event number of a call or a return.
type event struct {
	at int64
	op OpID
}

// Validate checks a whole history: each operation and transaction by itself, that ids and event
// numbers are used once (HIS-1), and that they are in the order of their calls.
func (h *History) Validate() error {
	events := make([]event, 0, 2*(len(h.Operations)+len(h.Transactions)))
	ids := make([]OpID, 0, len(h.Operations)+len(h.Transactions))
	add := func(id OpID, call, ret int64) {
		ids = append(ids, id)
		events = append(events, event{call, id})
		if ret != Never {
			events = append(events, event{ret, id})
		}
	}
	for i := range h.Operations {
		op := &h.Operations[i]
		if err := op.validate(); err != nil {
			return fmt.Errorf("history: operation %d: %w", op.ID, err)
		}
		if i > 0 && op.Call < h.Operations[i-1].Call {
			return fmt.Errorf("history: operation %d is not in the order of calls", op.ID)
		}
		add(op.ID, op.Call, op.Return)
	}
	for i := range h.Transactions {
		t := &h.Transactions[i]
		if err := t.validate(); err != nil {
			return fmt.Errorf("history: transaction %d: %w", t.ID, err)
		}
		if i > 0 && t.Call < h.Transactions[i-1].Call {
			return fmt.Errorf("history: transaction %d is not in the order of calls", t.ID)
		}
		add(t.ID, t.Call, t.Return)
	}
	return validateOnce(ids, events)
}

// checkDistinct sorts ids and checks that none is repeated.
func checkDistinct(ids []OpID) error {
	slices.Sort(ids)
	for i := 1; i < len(ids); i++ {
		if ids[i] == ids[i-1] {
			return fmt.Errorf("the id %d is used twice", ids[i])
		}
	}
	return nil
}

// validateOnce checks that no id or event number is used twice.
func validateOnce(ids []OpID, events []event) error {
	if err := checkDistinct(ids); err != nil {
		return fmt.Errorf("history: %w", err)
	}
	slices.SortFunc(events, func(a, b event) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.op, b.op)) })
	for i := 1; i < len(events); i++ {
		if events[i].at == events[i-1].at {
			return fmt.Errorf("history: operations %d and %d share the event number %d",
				events[i-1].op, events[i].op, events[i].at)
		}
	}
	return nil
}
