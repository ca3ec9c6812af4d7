package checker

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// Read is an operation that reads something.
type Read struct{ call }

// Saw records the result of the read. A nil value means that nothing was found, and so does an
// error that was named with History.NotFound.
func (r *Read) Saw(value any, err error) {
	if err := r.saw(value, nil, err); err != nil {
		r.h.t.Helper()
		r.reject(err)
	}
}

// Found is like Saw, for stores that report separately whether a value was found.
func (r *Read) Found(value any, there bool, err error) {
	if err := r.saw(value, &there, err); err != nil {
		r.h.t.Helper()
		r.reject(err)
	}
}

// Final marks a read of a set or counter that the test makes after all updates have ended and the
// system has had time to converge. At consistency.Eventual, final reads must reflect every
// acknowledged update, whereas other reads may be stale. If no read of an object is marked, its
// last read is final, provided that it began after the last acknowledged update. Final returns r.
func (r *Read) Final() *Read {
	r.h.mu.Lock()
	defer r.h.mu.Unlock()
	r.op.final = true
	return r
}

// saw ends the read. If there is nil, the value itself says whether something was found.
func (r *Read) saw(value any, there *bool, err error) error {
	op := r.op
	// A drain has removed the values that it returns, even if it ends with an error.
	if err != nil && op.kind != kindDrain || there != nil && !*there && op.kind != kindDo {
		return r.end(result{}, err)
	}
	res, invalid := decodeResult(op.kind, value)
	switch {
	case invalid != nil && err == nil:
		// The read counts as failed, so that its value cannot cause a false violation as well.
		_ = r.end(result{}, invalid)
		return fmt.Errorf("cannot record the read of %s %s: %w", noun(op.model), short(op.object), invalid)
	case there != nil && (op.kind == kindGet || op.kind == kindDequeue):
		res.yes = true
	}
	return r.end(res, err)
}

// decodeResult converts what a read returned.
func decodeResult(k *kind, value any) (r result, err error) {
	switch k {
	case kindGet, kindDequeue:
		r.text, r.yes, err = encode(value)
	case kindCount:
		r.number, err = integer(value)
	case kindBalances:
		r.output, err = accounts(value)
	case kindDo:
		r.output = value
	default:
		r.texts, err = encodeAll(value)
	}
	return r, err
}

// accounts converts a map from accounts to balances, or a slice of balances.
func accounts(balances any) ([]objects.Account, error) {
	v, present := indirect(reflect.ValueOf(balances))
	if !present {
		return nil, nil
	}
	if k := v.Kind(); k != reflect.Map && k != reflect.Slice && k != reflect.Array {
		return nil, fmt.Errorf("the balances are a %T, but a map or a slice is expected", balances)
	}
	out := make([]objects.Account, 0, v.Len())
	for key, balance := range v.Seq2() {
		name := fmt.Sprint(key)
		n, err := integer(balance.Interface())
		if err != nil {
			return nil, fmt.Errorf("account %s: %w", short(name), err)
		}
		_, present := indirect(balance)
		out = append(out, objects.Account{Name: name, Balance: n, Missing: !present})
	}
	slices.SortFunc(out, func(a, b objects.Account) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}
