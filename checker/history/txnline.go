package history

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unicode/utf8"
)

// txnOpLine is an operation of a transaction in the file.
type txnOpLine struct {
	Kind string `json:"kind"`
	pairLine
	Found        bool       `json:"found,omitempty"`
	FoundUnknown bool       `json:"found_unknown,omitempty"`
	Pairs        []pairLine `json:"pairs,omitempty"`
}

// pairLine is a key with its value or list. Bytes are encoded as in line.
type pairLine struct {
	Key      *string  `json:"key,omitempty"`
	KeyB64   []byte   `json:"key_b64,omitempty"`
	Value    *string  `json:"value,omitempty"`
	ValueB64 []byte   `json:"value_b64,omitempty"`
	List     []string `json:"list,omitempty"`
	ListB64  [][]byte `json:"list_b64,omitempty"`
	Version  uint64   `json:"version,omitempty"`
}

// newPairLine encodes a pair. valued says whether it has a value or a list.
func newPairLine(p *Pair, valued bool) pairLine {
	l := pairLine{Version: p.Version}
	l.Key, l.KeyB64 = split(p.Key, true)
	l.Value, l.ValueB64 = split(p.Value, valued && len(p.List) == 0)
	if slices.ContainsFunc(p.List, func(s string) bool { return !utf8.ValidString(s) }) {
		for _, s := range p.List {
			l.ListB64 = append(l.ListB64, []byte(s))
		}
	} else {
		l.List = p.List
	}
	return l
}

// pair is the reverse of newPairLine. valued reports whether there is a value or a list.
func (l *pairLine) pair() (p Pair, valued bool, err error) {
	p.Version, p.List = l.Version, l.List
	var keyed bool
	if p.Key, keyed, err = join("key", l.Key, l.KeyB64); err != nil {
		return p, false, err
	}
	if p.Value, valued, err = join("value", l.Value, l.ValueB64); err != nil {
		return p, false, err
	}
	listed := len(l.List) + len(l.ListB64) // having both is an error, reported below
	for _, s := range l.ListB64 {
		p.List = append(p.List, string(s))
	}
	switch {
	case !keyed:
		return p, false, errors.New("key is missing")
	case len(l.List) > 0 && len(l.ListB64) > 0:
		return p, false, errors.New("both list and list_b64 are given")
	case valued && listed > 0:
		return p, false, errors.New("both a value and a list are given")
	}
	return p, valued || listed > 0, nil
}

// newTxnLine is the line of a transaction.
func newTxnLine(t *Transaction) (*line, error) {
	if err := t.validate(); err != nil {
		return nil, err
	}
	if !utf8.ValidString(t.Error) {
		return nil, errors.New("the error message is not valid UTF-8")
	}
	ops := make([]txnOpLine, len(t.Ops))
	for i := range t.Ops {
		op := &t.Ops[i]
		ops[i] = txnOpLine{
			Kind:     op.Kind.String(),
			pairLine: newPairLine(&Pair{op.Key, op.Value, op.List, op.Version}, op.hasValue()),
			Found:    op.Found, FoundUnknown: op.FoundUnknown,
		}
		for j := range op.Pairs {
			ops[i].Pairs = append(ops[i].Pairs, newPairLine(&op.Pairs[j], true))
		}
	}
	l := &line{
		ID: t.ID, Client: t.Client, Ops: &ops, Call: t.Call,
		CallTime: t.CallTime, ReturnTime: t.ReturnTime, Outcome: t.Outcome.String(), Error: t.Error,
	}
	if t.Return != Never {
		l.Return = &t.Return
	}
	return l, nil
}

// hasValue reports whether the operation must have a value or a list, so that a missing one is not
// read as empty.
func (op *TxnOp) hasValue() bool { return op.Kind.CarriesValue() || op.Kind == Get && op.Found }

// transaction is the reverse of newTxnLine.
func (l *line) transaction() (Transaction, error) {
	t := Transaction{
		ID: l.ID, Client: l.Client, Call: l.Call, Return: Never,
		CallTime: l.CallTime, ReturnTime: l.ReturnTime, Error: l.Error,
	}
	if l.Return != nil {
		t.Return = *l.Return
	}
	if !reflect.DeepEqual(*l, line{
		ID: l.ID, Client: l.Client, Ops: l.Ops, Call: l.Call, Return: l.Return,
		CallTime: l.CallTime, ReturnTime: l.ReturnTime, Outcome: l.Outcome, Error: l.Error,
	}) {
		return t, errors.New("a transaction has a field that only single operations have")
	}
	var err error
	if t.Outcome, err = parseOutcome(l.Outcome); err != nil {
		return t, err
	}
	for i := range *l.Ops {
		op, err := (*l.Ops)[i].operation()
		if err != nil {
			return t, fmt.Errorf("its operation %d: %w", i+1, err)
		}
		t.Ops = append(t.Ops, op)
	}
	return t, t.validate()
}

func (l *txnOpLine) operation() (op TxnOp, err error) {
	if op.Kind, err = parseKind(l.Kind, Kind.transactional); err != nil {
		return op, err
	}
	p, valued, err := l.pair()
	if err != nil {
		return op, err
	}
	op = TxnOp{
		Kind: op.Kind, Key: p.Key, Value: p.Value, List: p.List, Version: p.Version,
		Found: l.Found, FoundUnknown: l.FoundUnknown,
	}
	if want := op.hasValue(); want != valued {
		return op, fmt.Errorf("value is %s this %s", map[bool]string{true: "missing, which is required for", false: "given, which is not for"}[want], op.Kind)
	}
	for i := range l.Pairs {
		p, valued, err := l.Pairs[i].pair()
		if err == nil && !valued {
			err = errors.New("value is missing")
		}
		if err != nil {
			return op, fmt.Errorf("pair %d: %w", i+1, err)
		}
		op.Pairs = append(op.Pairs, p)
	}
	return op, nil
}
