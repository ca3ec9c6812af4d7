package lua

import (
	"math"
	"strings"

	glua "github.com/yuin/gopher-lua"
)

// The names under which rewritten code finds the operators and _G. A script cannot spell them.
const (
	opTable     = "(table)"
	opStore     = "(store)"
	opConcat    = "(concat)"
	opLength    = "(length)"
	opModulo    = "(modulo)"
	opPower     = "(power)"
	opArg       = "(arg)"
	opClosure   = "(closure)"
	opForValue  = "(for)"
	opValues    = "(values)"
	opNextItem  = "(ipairs)"
	globalsName = "(globals)"
)

// The first argument of opTable has one of these letters for each field of the constructor.
const (
	fieldItem  = 'i' // a value
	fieldKeyed = 'k' // a key and a value
	fieldRest  = '*' // all remaining arguments are values
	fieldMore  = '+' // the result is a function that takes more fields
)

const (
	// maxMetaChain is how many __newindex tables a store follows.
	maxMetaChain = 100
	// itemsPerBatch is how many items of a constructor Lua stores at once.
	itemsPerBatch = 50
	// longString is the length from which a concatenation tries to append in place.
	longString = 256
)

func operators() library {
	return library{
		opTable: construct, opStore: store, opConcat: concat, opLength: lengthOperator,
		opModulo: arithmetic("__mod", modulo), opClosure: closure, opForValue: forValue, opNextItem: nextItem,
		opPower: arithmetic("__pow", power), opArg: argTable, opValues: frame.count,
	}
}

func construct(f frame) int {
	shape := f.string(1)
	keys := strings.Count(shape, string(fieldKeyed))
	return fill(f, f.newTable(f.count()-1-2*keys, keys), 0)
}

// fill adds the fields in the arguments to a table that has n items so far.
func fill(f frame, t *table, n int) int {
	next := 2
	item := func() {
		n++
		f.setIndex(t, n, f.arg(next))
		if f.absent(next) || f.constructedWithNil[t] > 0 {
			f.noteConstructedWithNil(t, n)
		}
		next++
	}
	for _, field := range []byte(f.string(1)) {
		switch field {
		case fieldItem:
			item()
		case fieldKeyed:
			f.checkKey(f.arg(next))
			// Lua stores items in batches, after the keyed fields between them.
			if key, ok := f.arg(next).(number); !ok || key != number(int(key)) || key <= number(n-n%itemsPerBatch) || key > number(n) {
				f.set(t, f.arg(next), f.arg(next+1))
			}
			next += 2
		case fieldRest:
			for next <= f.count() {
				item()
			}
		case fieldMore:
			items := n
			return f.push(f.newFunction(opTable, func(f frame) int { return fill(f, t, items) }))
		}
	}
	return f.push(t)
}

func (s *sandbox) noteConstructedWithNil(t *table, items int) {
	if s.constructedWithNil == nil {
		s.constructedWithNil = map[*table]int{}
	}
	if s.constructedWithNil[t] == 0 {
		s.allocate(slotCost)
	}
	s.constructedWithNil[t] = items
}

func store(f frame) int {
	target, key, v := f.arg(1), f.arg(2), f.arg(3)
	for range maxMetaChain {
		t, ok := target.(*table)
		if !ok {
			return f.fail("attempt to index a %s value", target.Type())
		}
		if f.readOnly[t] {
			return f.fail(readOnlyMessage)
		}
		f.checkKey(key)
		target = f.metamethod(t, "__newindex")
		if target == glua.LNil || t.RawGet(key) != glua.LNil {
			f.set(t, key, v)
			return 0
		}
		if handler, ok := target.(*function); ok {
			f.call(handler, t, key, v)
			return 0
		}
		f.step(4)
	}
	return f.fail("loop in settable")
}

// concat works from right to left, and joins each run of strings and numbers at once.
func concat(f frame) int {
	for f.count() > 1 {
		last := f.count()
		first := last + 1
		for first > 1 && glua.LVCanConvToString(f.arg(first-1)) {
			first--
		}
		var result value
		if first < last {
			result = join(f, first, last)
		} else {
			first = last - 1
			result = f.binaryMetamethod("__concat", "concatenate", f.arg(first), f.arg(last), glua.LVCanConvToString)
		}
		f.L.SetTop(first)
		f.L.Replace(first, result)
	}
	return 1
}

func join(f frame, first, last int) value {
	parts, size := make([]string, 0, 8), 0
	for i := first; i <= last; i++ {
		part := f.string(i)
		parts, size = append(parts, part), size+len(part)
	}
	if len(parts[0]) >= longString {
		return f.joinLong(parts, size)
	}
	f.allocate(stringCost + size)
	return str(strings.Join(parts, ""))
}

// joinLong appends in place if the first part is its previous result. A loop around "s = s .. x"
// would otherwise allocate a quadratic amount of garbage, all of which counts against MaxMemory.
func (s *sandbox) joinLong(parts []string, size int) value {
	extends := s.joined != nil && s.joined.String() == parts[0]
	if extends && size <= s.joined.Cap() {
		s.scan(size - len(parts[0]))
		parts = parts[1:]
	} else {
		if extends {
			size += size / 2
		}
		s.allocate(stringCost + size)
		s.joined = &strings.Builder{}
		s.joined.Grow(size)
	}
	for _, part := range parts {
		s.joined.WriteString(part)
	}
	return str(s.joined.String())
}

// binaryMetamethod calls the metamethod of either operand. If there is none, it blames the first
// operand that is not valid.
func (f frame) binaryMetamethod(event, verb string, a, b value, valid func(value) bool) value {
	for _, operand := range []value{a, b} {
		if handler := f.metamethod(operand, event); handler != glua.LNil {
			return f.call(handler, a, b)
		}
	}
	if valid(a) {
		a = b
	}
	f.fail("attempt to %s a %s value", verb, a.Type())
	return nil
}

func lengthOperator(f frame) int {
	switch v := f.arg(1).(type) {
	case str:
		return f.push(number(len(v)))
	case *table:
		return f.push(number(f.length(v)))
	}
	return f.fail("attempt to get length of a %s value", f.arg(1).Type())
}

// closure charges for a new function, and gives it copies of the variables that it captured.
func closure(f frame) int {
	created := f.function(1)
	f.allocate(closureCost + upvalueCost*len(created.Upvalues))
	for i, shared := range created.Upvalues {
		created.Upvalues[i] = &glua.Upvalue{}
		created.Upvalues[i].SetValue(detach(shared.Value()))
	}
	return 1
}

// argTable returns the table arg of a function that does not use its "...".
func argTable(f frame) int {
	t := f.newTable(f.count(), 1)
	for i := range f.count() {
		f.setIndex(t, i+1, f.arg(i+1))
		if f.absent(i + 1) {
			f.noteConstructedWithNil(t, f.count())
		}
	}
	f.set(t, str("n"), number(f.count()))
	return f.push(t)
}

func forValue(f frame) int {
	n, ok := f.toNumber(f.arg(1))
	if !ok {
		return f.fail("'for' %s must be a number", f.arg(2))
	}
	return f.push(number(n))
}

// modulo is Lua's %. The conversion keeps the compiler from fusing the two operations.
func modulo(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

func arithmetic(event string, compute func(a, b float64) float64) func(frame) int {
	return func(f frame) int {
		left, right := f.arg(1), f.arg(f.count())
		a, leftOK := f.toNumber(left)
		b, rightOK := f.toNumber(right)
		if leftOK && rightOK {
			return f.push(number(compute(a, b)))
		}
		return f.push(f.binaryMetamethod(event, "perform arithmetic on", left, right, func(value) bool { return leftOK }))
	}
}

// setTypeMetatables gives the types other than table metamethods that scripts cannot see. They take
// over wherever the virtual machine would convert a string in Go's way, or word an error its own
// way.
func (s *sandbox) setTypeMetatables(stringLib *table) {
	events := library{
		"__index": func(f frame) int { return f.fail("attempt to index a %s value", f.arg(1).Type()) },
		"__call":  func(f frame) int { return f.fail("attempt to call a %s value", f.arg(1).Type()) },
	}
	for event, compute := range map[string]func(a, b float64) float64{
		"__add": func(a, b float64) float64 { return a + b },
		"__sub": func(a, b float64) float64 { return a - b },
		"__mul": func(a, b float64) float64 { return a * b },
		"__div": func(a, b float64) float64 { return a / b },
		"__unm": func(a, _ float64) float64 { return -a },
	} {
		events[event] = arithmetic(event, compute)
	}
	others := s.open(events)
	for _, example := range []value{glua.LNil, glua.LTrue, number(0), s.noop, s.null, &coroutine{}} {
		s.main.SetMetatable(example, others)
	}
	forStrings, visible := s.open(events), s.open(nil)
	visible.RawSetString("__index", stringLib)
	setFields(forStrings, map[string]value{"__index": stringLib, "__metatable": visible})
	s.main.SetMetatable(str(""), forStrings)
}
