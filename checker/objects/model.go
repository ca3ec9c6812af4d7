package objects

import (
	"encoding/binary"
	"slices"
)

// The state of an object is a string, so that states can be compared. It holds the number of a
// counter, the text of a string, the owner of a lock, or the values of a set, a queue or a list.
// Each owner or value follows its length, and the values of a set are sorted.

func appendValue(state, value string) string {
	var length [binary.MaxVarintLen64]byte
	return state + string(binary.AppendUvarint(length[:0], uint64(len(value)))) + value
}

// firstValue takes the first value off a state.
func firstValue(state string) (value, rest string) {
	n, size := binary.Uvarint([]byte(state[:min(len(state), binary.MaxVarintLen64)]))
	return state[size:][:n], state[size+int(n):]
}

func pack(values []string) string {
	var b []byte
	for _, v := range values {
		b = append(binary.AppendUvarint(b, uint64(len(v))), v...)
	}
	return string(b)
}

// findMember returns the bytes that a value occupies in the state of a set. If the value is absent,
// the range is empty and lies where the value belongs.
func findMember(state, value string) (start, end int) {
	for start < len(state) {
		member, rest := firstValue(state[start:])
		if member > value {
			break
		}
		end = len(state) - len(rest)
		if member == value {
			return start, end
		}
		start = end
	}
	return start, start
}

// apply executes an operation on a state. It fits if that would have given the answer; one without
// an answer always fits. A drain is not atomic, so the search splits it into dequeues first.
func apply(m Model, state string, o *Operation) (next string, fits bool) {
	known := o.answered()
	switch o.Action {
	case Add:
		return number(counted(state) + o.Number), true
	case Count:
		return state, !known || counted(state) == o.Number
	case Insert, Remove, Contains:
		start, end := findMember(state, o.Value)
		switch there := start < end; {
		case o.Action == Contains:
			return state, !known || there == o.Yes
		case o.Action == Insert && !there:
			return appendValue(state[:start], o.Value) + state[start:], true
		case o.Action == Remove && there:
			return state[:start] + state[end:], true
		}
		return state, true
	case Members:
		return state, !known || state == pack(slices.Compact(slices.Sorted(slices.Values(o.Values))))
	case Put:
		return o.Value, true
	case Get:
		return state, !known || state == o.Value
	case Enqueue, Append:
		if m == String {
			return state + o.Value, true
		}
		return appendValue(state, o.Value), true
	case Dequeue:
		if state == "" {
			return state, !known || !o.Yes
		}
		first, rest := firstValue(state)
		return rest, !known || o.Yes && first == o.Value
	case Read:
		return state, !known || state == pack(o.Values)
	case Acquire:
		free := state == ""
		if !free || known && !o.Yes {
			return state, !known || !free && !o.Yes
		}
		return appendValue("", o.Value), true
	case Release:
		if state != appendValue("", o.Value) {
			return state, !known
		}
		return "", true
	}
	return state, false
}

func counted(state string) int64 {
	n, _ := binary.Varint([]byte(state))
	return n
}

func number(n int64) string {
	if n == 0 {
		return ""
	}
	return string(binary.AppendVarint(nil, n))
}
