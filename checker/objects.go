package checker

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// Add adds delta to a counter, which starts at 0.
func (h *History) Add(counter string, delta int64) *Write {
	return &Write{h.begin(nil, &operation{kind: kindAdd, object: counter, amount: delta})}
}

// Count reads a counter. The value is a whole number of any type, or text with such a number.
func (h *History) Count(counter string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindCount, object: counter})}
}

// Insert adds a value to a set, unless the set already contains it.
func (h *History) Insert(set string, value any) *Write {
	return &Write{h.begin(nil, &operation{kind: kindInsert, object: set}, value)}
}

// Remove removes a value from a set, if the set contains it.
func (h *History) Remove(set string, value any) *Write {
	return &Write{h.begin(nil, &operation{kind: kindRemove, object: set}, value)}
}

// Contains asks whether a set contains a value.
func (h *History) Contains(set string, value any) *Attempt {
	return &Attempt{h.begin(nil, &operation{kind: kindContains, object: set}, value)}
}

// Members reads all values of a set: a slice, an iterator, or a map with the values as keys.
func (h *History) Members(set string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindMembers, object: set})}
}

// Enqueue adds a value to the end of a queue.
func (h *History) Enqueue(queue string, value any) *Write {
	return &Write{h.begin(nil, &operation{kind: kindEnqueue, object: queue}, value)}
}

// Dequeue takes the first value of a queue. A nil value means that the queue was empty.
func (h *History) Dequeue(queue string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindDequeue, object: queue})}
}

// Drain takes values from a queue until it is empty. Report them as a slice, in any order. A test
// that ends with a drain also finds the values that the queue has lost.
func (h *History) Drain(queue string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindDrain, object: queue})}
}

// Lock acquires a lock for an owner, or attempts to. Locks never expire.
func (h *History) Lock(lock, owner string) *Attempt {
	return &Attempt{h.begin(nil, &operation{kind: kindLock, object: lock}, owner)}
}

// Unlock releases the lock of an owner.
func (h *History) Unlock(lock, owner string) *Write {
	return &Write{h.begin(nil, &operation{kind: kindUnlock, object: lock}, owner)}
}

// Append adds a value to the end of a list.
func (h *History) Append(list string, value any) *Write {
	return &Write{h.begin(nil, &operation{kind: kindAppend, object: list}, value)}
}

// List reads a whole list: a slice or an iterator.
func (h *History) List(list string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindList, object: list})}
}

// bank has the rules of one bank.
type bank struct {
	total      *int64
	overdrafts bool
}

// Total sets the sum of the balances of a bank. Without it, the sum is taken from the reads.
func (h *History) Total(bank string, total int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	b := h.banks[bank]
	b.total = &total
	h.banks[bank] = b
}

// AllowOverdrafts permits negative balances in a bank.
func (h *History) AllowOverdrafts(bank string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	b := h.banks[bank]
	b.overdrafts = true
	h.banks[bank] = b
}

// Transfer moves money between two accounts of a bank. Accounts are named by strings or integers.
func (h *History) Transfer(bank string, from, to any, amount int64) *Write {
	op := &operation{kind: kindTransfer, object: bank, amount: amount}
	return &Write{h.begin(nil, op, fmt.Sprint(from), fmt.Sprint(to))}
}

// Balances reads all accounts of a bank atomically: a map from accounts to balances, or a slice if
// the accounts are numbered from 0. Every read must add up to the total, and must have no negative
// balance. These rules are the same at snapshot isolation and at all stronger levels. They find
// transfers that are applied or seen in part, but not transfers that are lost as a whole.
func (h *History) Balances(bank string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindBalances, object: bank})}
}

// Unknown is the output of an operation of Do whose response is unknown. Model.Step must accept it,
// and return the state after the operation.
type Unknown struct{}

// Do begins an operation on an object with a model of your own. All operations on an object need
// the same model. Report the output with Saw. The model gets the input and the output unchanged, so
// the test must not modify them later, and must itself turn a not-found error into an output.
func (h *History) Do(object string, model porcupine.Model, input any) *Read {
	h.mu.Lock()
	if h.models[object] == nil {
		h.models[object] = new(model)
	}
	h.mu.Unlock()
	return &Read{h.begin(nil, &operation{kind: kindDo, object: object, input: input})}
}
