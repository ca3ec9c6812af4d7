package pairfile

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// columns are the positions of the key and the value in a row, from 0.
type columns struct {
	key, value int
	// exclusive means that all other columns must be empty, so that no data is dropped unnoticed.
	exclusive bool
}

// The words that suggest a header, in lower case. Only "key" with "value" is certain.
var (
	valueWords = strings.Fields("value values val wert valeur valor valore waarde wartość värde значение 值 値 값")
	keyWords   = strings.Fields("key keys name names id code sku setting settings parameter property option variable field item " +
		"product user username account label column col schlüssel clé cle clave chave chiave sleutel klucz nyckel ключ 键 キー 키")
	contentWords = strings.Fields("data content contents text description name email mail price amount count total quantity score " +
		"balance address url phone status password translation column col")
)

// columnName normalizes a field for comparison with the name of a column.
func columnName(f field) string {
	const longest = 256
	if len(f.text) > longest {
		return ""
	}
	return strings.ToLower(strings.Trim(string(f.text), " \t\u00a0\ufeff"))
}

// find returns the position of the only column with the given name, or -1.
func find(r record, name string) int {
	at := -1
	for i, f := range r.fields {
		if len(f.text) >= len(name) && columnName(f) == name {
			if at >= 0 {
				return -1
			}
			at = i
		}
	}
	return at
}

// isHeader reports whether a row has columns named key and value.
func isHeader(r record) bool { return find(r, "key") >= 0 && find(r, "value") >= 0 }

// namesColumns reports whether a row is certainly the header, given the options.
func namesColumns(r record, o Options) bool {
	switch {
	case o.Header == No:
		return false
	case o.Escapes == EscapesRedis && r.fields[0].quoted: // redis-cli writes no header
		return false
	case o.KeyColumn != "" && !(isNumber(o.KeyColumn) && isNumber(o.ValueColumn)):
		return find(r, strings.ToLower(o.KeyColumn)) >= 0 || find(r, strings.ToLower(o.ValueColumn)) >= 0
	}
	return isHeader(r)
}

func isNumber(column string) bool {
	_, err := strconv.Atoi(column)
	return err == nil
}

var (
	// title matches what people call a column: "user_id", "Price (EUR)", "Column1".
	title = regexp.MustCompile(`^#?\pL[\pL\pN _.()%-]*$`)
	word  = regexp.MustCompile(`\pL+`)
	// number matches numbers with a decimal point or comma, dates and times.
	number = regexp.MustCompile(`^[-+]?\d[\d.,:/ -]*$`)
)

// resemblesHeader reports whether a row consists of typical names of columns.
func resemblesHeader(r record, c columns) bool {
	if len(r.fields) <= max(c.key, c.value) {
		return false
	}
	key, value := columnName(r.fields[c.key]), columnName(r.fields[c.value])
	if !title.MatchString(key) || !title.MatchString(value) {
		return false
	}
	mentions := func(name string, words []string) bool {
		found := word.FindAllString(name, 4)
		return len(found) < 4 && slices.ContainsFunc(found, func(w string) bool { return slices.Contains(words, w) })
	}
	// "key1,value1" is everybody's example of data, but Excel calls columns "Column1" and "Column2".
	if strings.ContainsAny(key+value, "0123456789") && !strings.HasPrefix(key, "col") {
		return false
	}
	return mentions(key, keyWords) && (mentions(value, valueWords) || mentions(value, contentWords))
}

// onlyWords reports whether the key and the value of a row could be any names of columns.
func onlyWords(r record, c columns) bool {
	isName := func(i int) bool {
		return i < len(r.fields) && title.MatchString(columnName(r.fields[i])) && !bytes.ContainsAny(r.fields[i].text, "0123456789")
	}
	return isName(c.key) && isName(c.value)
}

// standsOut reports whether the value of the first row is a word and all other values are numbers.
func standsOut(rows []record, c columns) bool {
	matches := func(r record, re *regexp.Regexp) bool {
		return len(r.fields) > c.value && re.MatchString(columnName(r.fields[c.value]))
	}
	return len(rows) > 1 && matches(rows[0], title) && !slices.ContainsFunc(rows[1:], func(r record) bool { return !matches(r, number) })
}

// inferHeader reports whether the first of the rows is a header, and finds the columns.
func inferHeader(rows []record, o Options, layout *Layout) (header bool, c columns, err error) {
	c = columns{key: 0, value: 1, exclusive: true}
	if len(rows) == 0 {
		return o.Header == Yes, c, nil
	}
	first := rows[0]
	header = o.Header == Yes || namesColumns(first, o)
	if !header && o.Header == Infer {
		if err := checkTitle(rows, o); err != nil {
			return false, c, err
		}
	}
	switch {
	case o.KeyColumn != "":
		if c, err = selectColumns(first, header, o); err != nil {
			return false, c, err
		}
	case header && isHeader(first):
		c.key, c.value = find(first, "key"), find(first, "value")
		// PowerShell exports a hash table with the key twice: as Name and as Key.
		name := find(first, "name")
		c.exclusive = first.width() != 3 || name < 0 || !sameColumns(rows[1:], name, c.key)
	}
	switch {
	case header || o.Header == No || o.Escapes == EscapesRedis:
	case resemblesHeader(first, c):
		return false, c, &AmbiguityError{
			Line:    first.line,
			Problem: fmt.Sprintf("%s and %s may be the names of the columns, or a key and its value", excerpt(first.fields[c.key].text), excerpt(first.fields[c.value].text)),
			Fix:     "use --header to skip this line, or --no-header to import it",
		}
	case standsOut(rows, c), len(rows) > 1 && onlyWords(first, c):
		layout.note("line %d is read as a key and its value; if it names the columns, use --header", first.line)
	case len(rows) > 1 && first.width() == 1 && !slices.ContainsFunc(rows[1:], func(r record) bool { return r.width() < 2 }):
		layout.note("line %d is read as a key with an empty value; if it is a title, use --skip-lines %[1]d", first.line)
	}
	return header, c, nil
}

// checkTitle rejects a file whose header is preceded by a title. Unlike data, a title has a row
// without a value, or is followed by an empty row.
func checkTitle(rows []record, o Options) error {
	const maxTitleRows = 20
	sparse := false
	for i := 1; i < min(len(rows), maxTitleRows); i++ {
		sparse = sparse || rows[i-1].width() < 2 || rows[i].line > rows[i-1].line+1
		if sparse && namesColumns(rows[i], o) {
			return &AmbiguityError{
				Line:    rows[i].line,
				Problem: "this looks like a header, but there are rows above it",
				Fix:     fmt.Sprintf("use --skip-lines %d if they are a title, or --no-header to import all rows", rows[i].line-1),
			}
		}
	}
	return nil
}

func sameColumns(rows []record, a, b int) bool {
	return !slices.ContainsFunc(rows, func(r record) bool {
		return len(r.fields) <= max(a, b) || !bytes.Equal(r.fields[a].text, r.fields[b].text)
	})
}

// selectColumns finds the columns that the options name.
func selectColumns(first record, header bool, o Options) (columns, error) {
	var at [2]int
	for i, column := range []string{o.KeyColumn, o.ValueColumn} {
		n, err := strconv.Atoi(column)
		at[i] = n - 1
		if err != nil && header {
			at[i] = find(first, strings.ToLower(column))
		}
		if at[i] < 0 || at[i] >= len(first.fields) {
			return columns{}, &AmbiguityError{
				Line: first.line, Problem: fmt.Sprintf("there is no single column %q", column),
				Fix: "give --columns two names from the header or two numbers from 1, and check --separator",
			}
		}
	}
	return columns{key: at[0], value: at[1]}, nil
}
