package jepsen

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// form is a value in the normalized EDN that the parser writes, whatever the syntax of the file:
//
//   - The items of a collection are separated by exactly one space, and a list is a vector.
//   - A record is a map, and a tag is followed by one space and its form.
//   - A string escapes only quotes and backslashes. Other scalars contain no delimiters.
//
// Keeping values as text takes a fraction of the memory of a tree. The items of a form and most
// strings are substrings of it, so reading them allocates nothing.
type form string

const null form = "nil"

func (f form) isString() bool { return f[0] == '"' }
func (f form) isVector() bool { return f[0] == '[' }
func (f form) isMap() bool    { return f[0] == '{' }
func (f form) isSet() bool    { return len(f) > 1 && f[0] == '#' && f[1] == '{' }
func (f form) isTagged() bool { return len(f) > 1 && f[0] == '#' && f[1] != '{' && f[1] != '#' }

// hasElements reports whether the form is a vector or a set.
func (f form) hasElements() bool { return f.isVector() || f.isSet() }

// isComposite reports whether the form is a vector, a set or a map.
func (f form) isComposite() bool { return f.hasElements() || f.isMap() }

// inside returns the text between the brackets of a collection, or "" for a scalar.
func (f form) inside() form {
	switch {
	case f.isSet():
		return f[2 : len(f)-1]
	case f.isComposite():
		return f[1 : len(f)-1]
	}
	return ""
}

// cut splits the first item off the inside of a collection.
func (f form) cut() (item, rest form) {
	depth, start := 0, 0
	for i := 0; i < len(f); i++ {
		switch f[i] {
		case '"':
			for i++; f[i] != '"'; i++ {
				if f[i] == '\\' {
					i++
				}
			}
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case ' ':
			if depth > 0 {
				continue
			}
			if !f[start:].isTagged() {
				return f[:i], f[i+1:]
			}
			start = i + 1
		}
	}
	return f, ""
}

// items yields the elements of a vector or a set, or the keys and values of a map in turn.
func (f form) items() iter.Seq[form] {
	return func(yield func(form) bool) {
		for rest := f.inside(); rest != ""; {
			var item form
			if item, rest = rest.cut(); !yield(item) {
				return
			}
		}
	}
}

// entries yields the keys and values of a map.
func (f form) entries() iter.Seq2[form, form] {
	return func(yield func(form, form) bool) {
		for rest := f.inside(); rest != ""; {
			var key, value form
			key, rest = rest.cut()
			if value, rest = rest.cut(); !yield(key, value) {
				return
			}
		}
	}
}

// unpack returns the items of a vector of up to three items, and their number. The number is 4 for
// a longer vector, and -1 if the form is not a vector.
func (f form) unpack() (items [3]form, n int) {
	if !f.isVector() {
		return items, -1
	}
	for rest := f.inside(); rest != ""; n++ {
		if n == len(items) {
			return items, n + 1
		}
		items[n], rest = rest.cut()
	}
	return items, n
}

// pair returns the items of a vector of two items.
func (f form) pair() (first, second form, ok bool) {
	items, n := f.unpack()
	return items[0], items[1], n == 2
}

var unescaper = strings.NewReplacer(`\\`, `\`, `\"`, `"`)

// unquoted returns the content of a string, and any other form as it is.
func (f form) unquoted() string {
	if !f.isString() {
		return string(f)
	}
	s := string(f[1 : len(f)-1])
	if strings.IndexByte(s, '\\') >= 0 {
		return unescaper.Replace(s)
	}
	return s
}

// name returns a keyword, symbol or string without its colon or quotes, since JSON has strings
// where EDN has keywords.
func (f form) name() string { return strings.TrimPrefix(f.unquoted(), ":") }

// integer returns the value of a whole number, which a database may have returned as 5.0 or 5M.
func (f form) integer() (int64, bool) {
	digits, fraction, _ := strings.Cut(strings.TrimSuffix(string(f), "M"), ".")
	n, err := strconv.ParseInt(digits, 10, 64)
	return n, err == nil && strings.Trim(fraction, "0") == ""
}

// sorted returns the form with the items of its sets and maps in a fixed order, so that equal
// values have equal text.
func (f form) sorted() string {
	if !f.isComposite() || !strings.Contains(string(f), "{") {
		return string(f)
	}
	var parts []string
	if f.isMap() {
		for key, value := range f.entries() {
			parts = append(parts, key.sorted()+" "+value.sorted())
		}
	} else {
		for item := range f.items() {
			parts = append(parts, item.sorted())
		}
	}
	if !f.isVector() {
		slices.Sort(parts)
	}
	opening := len(f) - len(f.inside()) - 1
	return string(f[:opening]) + strings.Join(parts, " ") + string(f[len(f)-1:])
}

// String returns the form for a message: on one line, and shortened if it is long.
func (f form) String() string { return shorten(string(f), 80) }

// shorten cuts text after limit bytes, and replaces control characters with spaces.
func shorten(text string, limit int) string {
	if len(text) > limit {
		text = strings.ToValidUTF8(text[:limit], "") + "…"
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}
