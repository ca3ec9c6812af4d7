package lua

import (
	glua "github.com/yuin/gopher-lua"
)

func tableLibrary() library {
	return library{
		"insert": tableInsert, "remove": tableRemove, "concat": tableConcat, "sort": tableSort,
		"maxn": tableMaxn, "foreach": tableForeach, "foreachi": tableForeachi,
		"getn": func(f frame) int { return f.push(number(f.length(f.table(1)))) },
	}
}

func tableInsert(f frame) int {
	t := f.writable(1)
	end := f.length(t) + 1
	position := end
	switch f.count() {
	case 2:
	case 3:
		position = f.int(2)
	default:
		return f.fail("wrong number of arguments to 'insert'")
	}
	for i := end; i > position; i-- {
		f.step(1)
		f.setIndex(t, i, index(t, i-1))
	}
	f.setIndex(t, position, f.arg(f.count()))
	return 0
}

func tableRemove(f frame) int {
	t := f.writable(1)
	last := f.length(t)
	position := f.intOr(2, last)
	if position < 1 || position > last {
		return 0
	}
	removed := index(t, position)
	for i := position; i < last; i++ {
		f.step(1)
		f.setIndex(t, i, index(t, i+1))
	}
	f.setIndex(t, last, glua.LNil)
	return f.push(removed)
}

func tableConcat(f frame) int {
	t, separator := f.table(1), ""
	if !f.absent(2) {
		separator = f.string(2)
	}
	out := f.newBuffer()
	for i, last := f.intOr(3, 1), f.intOr(4, f.length(t)); i <= last; i++ {
		f.step(1)
		item, ok := f.toString(index(t, i))
		if !ok {
			return f.fail("invalid value (%s) at index %d in table for 'concat'", index(t, i).Type(), i)
		}
		out.add(item)
		if i < last {
			out.add(separator)
		}
	}
	return f.push(out.value())
}

func tableMaxn(f frame) int {
	var largest number
	f.each(f.table(1), func(key, _ value) {
		if n, ok := key.(number); ok {
			largest = max(largest, n)
		}
	})
	return f.push(largest)
}

func tableForeach(f frame) int {
	t, visit := f.table(1), f.function(2)
	for key, v := t.Next(glua.LNil); key != glua.LNil; key, v = t.Next(key) {
		if result := f.call(visit, key, v); result != glua.LNil {
			return f.push(result)
		}
	}
	return 0
}

func tableForeachi(f frame) int {
	t, visit := f.table(1), f.function(2)
	for i := range f.length(t) {
		if result := f.call(visit, number(i+1), index(t, i+1)); result != glua.LNil {
			return f.push(result)
		}
	}
	return 0
}
