package objects

import (
	"encoding/binary"
	"slices"
	"strings"
)

// State is a string, so that states can be compared: the number of a counter, the owner of a lock,
// the values of the others, each behind its length; those of a set in order.

func appendValue(state, value string) string {
	return string(binary.AppendUvarint([]byte(state), uint64(len(value)))) + value
}

// firstValue takes the first value off a state.
func firstValue(state string) (value, rest string) {
	n, size := binary.Uvarint([]byte(state[:min(len(state), binary.MaxVarintLen64)]))
	return state[size:][:n], state[size+int(n):]
}

func pack(values []string) string {
	var b strings.Builder
	for _, v := range values {
		b.Write(binary.AppendUvarint(nil, uint64(len(v))))
		b.WriteString(v)
	}
	return b.String()
}

func unpack(state string) (values []string) {
	for state != "" {
		var v string
		v, state = firstValue(state)
		values = append(values, v)
	}
	return values
}

// apply executes an operation on a state. It fits if that would have given the answer; one without
// an answer always fits.
func apply(m Model, state string, o *Operation) (next string, fits bool) {
	known := o.answered()
	switch o.Action {
	case Add:
		return number(counted(state) + o.Number), true
	case Count:
		return state, !known || counted(state) == o.Number
	case Insert, Remove, Contains:
		members := unpack(state)
		at, there := slices.BinarySearch(members, o.Value)
		switch {
		case o.Action == Contains:
			return state, !known || there == o.Yes
		case o.Action == Insert && !there:
			return pack(slices.Insert(members, at, o.Value)), true
		case o.Action == Remove && there:
			return pack(slices.Delete(members, at, at+1)), true
		}
		return state, true
	case Members:
		return state, !known || state == pack(slices.Sorted(slices.Values(o.Values)))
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
