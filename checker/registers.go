package checker

import (
	"github.com/holdfastdb/holdfast/checker/history"
)

// register begins an operation on a register.
func (h *History) register(in history.Input) (*history.Operation, call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if in.Key == "" {
		in.Key = "(no name)"
	}
	op := &history.Operation{
		ID: history.OpID(len(h.registers) + 1), Input: in, Call: h.begin(), Return: history.Never, Outcome: history.Unknown,
	}
	h.registers = append(h.registers, op)
	return op, call{h: h, end: func(at int64, outcome history.Outcome) {
		if op.Outcome = outcome; outcome != history.Unknown {
			op.Return = at
		}
	}}
}

// First says what a key has before the first operation on it. Without it there is nothing.
func (h *History) First(key string, value any) { h.Put(key, value).Done(nil) }

// Put writes the value of a key.
func (h *History) Put(key string, value any) *Write {
	in := history.Input{Kind: history.Put, Key: key}
	var there bool
	if in.Value, there = text(value); !there {
		in.Kind = history.Erase
	}
	op, c := h.register(in)
	if !there {
		return erasing(op, c)
	}
	return &Write{c}
}

// Delete removes a key, if it is there.
func (h *History) Delete(key string) *Write {
	op, c := h.register(history.Input{Kind: history.Erase, Key: key})
	return erasing(op, c)
}

func erasing(op *history.Operation, c call) *Write {
	end := c.end
	c.end = func(at int64, outcome history.Outcome) {
		op.Result.FoundUnknown = outcome == history.OK
		end(at, outcome)
	}
	return &Write{c}
}

// Get reads the value of a key.
func (h *History) Get(key string) *Read {
	op, c := h.register(history.Input{Kind: history.Get, Key: key})
	return &Read{c, func(value any, there bool) {
		if op.Result.Found = there; there {
			op.Result.Value, _ = text(value)
		}
	}}
}

// CompareAndSet writes the value of a key if it has an old one; nil is none.
func (h *History) CompareAndSet(key string, old, value any) *Attempt {
	in := history.Input{Kind: history.CASValue, Key: key}
	in.Value, _ = text(value)
	var there bool
	if in.ExpectValue, there = text(old); !there {
		in.Kind = history.PutIfAbsent
	}
	op, c := h.register(in)
	swapped, end := false, c.end
	c.end = func(at int64, outcome history.Outcome) {
		if outcome == history.OK && !swapped {
			outcome = history.Failed // what the key had instead is not known
		}
		op.Result.Swapped = swapped
		end(at, outcome)
	}
	return &Attempt{c, func(yes bool) { swapped = yes }}
}
