package interp

import "fmt"

func constant(value Value) code { return func(*Machine) Value { return value } }

// operation applies an SMT-LIB operator to any number of operands.
func operation(op string, x []code) code {
	switch op {
	case "ite":
		condition, then, otherwise := x[0], x[1], x[2]
		return func(m *Machine) Value {
			if condition(m) != 0 {
				return then(m)
			}
			return otherwise(m)
		}
	case "not":
		return not(x[0])
	case "and":
		return junction(x, 0)
	case "or":
		return junction(x, 1)
	case "=>": // associates to the right: all operands but the last are premises
		last := len(x) - 1
		return junction([]code{not(junction(x[:last], 0)), x[last]}, 1)
	case "+", "-":
		if len(x) == 1 {
			return arithmetic(op, constant(0), x[0])
		}
		result := x[0]
		for _, operand := range x[1:] {
			result = arithmetic(op, result, operand)
		}
		return result
	}
	// A comparison holds for each pair of neighbors, and distinct for all pairs.
	var pairs []code
	for i := range x {
		for j := i + 1; j < len(x) && (j == i+1 || op == "distinct"); j++ {
			pairs = append(pairs, comparison(op, x[i], x[j]))
		}
	}
	return junction(pairs, 0)
}

func not(x code) code { return func(m *Machine) Value { return 1 - x(m) } }

// junction stops at the first operand with the decisive value: false for and, true for or.
func junction(operands []code, decisive Value) code {
	if len(operands) == 1 {
		return operands[0]
	}
	return func(m *Machine) Value {
		for _, operand := range operands {
			if operand(m) == decisive {
				return decisive
			}
		}
		return 1 - decisive
	}
}

func comparison(op string, a, b code) code {
	switch op {
	case "=":
		return func(m *Machine) Value { return Bool(a(m) == b(m)) }
	case "distinct":
		return func(m *Machine) Value { return Bool(a(m) != b(m)) }
	case "<":
		return func(m *Machine) Value { return Bool(a(m) < b(m)) }
	case "<=":
		return func(m *Machine) Value { return Bool(a(m) <= b(m)) }
	case ">":
		return func(m *Machine) Value { return Bool(a(m) > b(m)) }
	case ">=":
		return func(m *Machine) Value { return Bool(a(m) >= b(m)) }
	}
	panic("interp: unknown operator " + op)
}

// arithmetic adds or subtracts. The proof is about unbounded integers, so a result that wraps
// around would be wrong (INTERP-1).
func arithmetic(op string, a, b code) code {
	add := op == "+"
	return func(m *Machine) Value {
		x, y := a(m), b(m)
		if sum := x + y; add && (sum > x) == (y > 0) {
			return sum
		}
		if difference := x - y; !add && (difference < x) == (y > 0) {
			return difference
		}
		panic(fmt.Sprintf("interp: %d %s %d overflows", x, op, y))
	}
}
