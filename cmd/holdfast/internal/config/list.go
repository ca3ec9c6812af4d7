package config

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/spf13/pflag"
)

// list is a flag with several values. pflag's list type is not used because it reads one line of
// CSV and drops all further lines.
type list struct {
	values *[]string
	given  bool
}

// ListVar defines a flag that takes a list (CFG-5). If the flag is repeated, the values are
// joined.
func ListVar(flags *pflag.FlagSet, p *[]string, name string, value []string, usage string) {
	*p = value
	flags.Var(&list{values: p}, name, usage)
}

// split splits a list at commas, spaces and line breaks. It drops quotes, because Docker's
// --env-file keeps the quotes around a value, and no list element contains a quote.
func split(text string) ([]string, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	var out []string
	for _, part := range strings.Split(text, ",") {
		values := strings.FieldsFunc(part, func(r rune) bool { return unicode.IsSpace(r) || r == '"' || r == '\'' })
		if len(values) == 0 {
			return nil, fmt.Errorf("value %d of the list is empty: remove a comma, or set the variable that it comes from", len(out)+1)
		}
		out = append(out, values...)
	}
	return out, nil
}

// Set implements pflag.Value: the first call replaces the default, and later calls append.
func (l *list) Set(text string) error {
	values, err := split(text)
	if err != nil {
		return err
	}
	if l.given {
		values = append(*l.values, values...)
	}
	*l.values, l.given = values, true
	return nil
}

// String implements pflag.Value.
func (l *list) String() string {
	if l.values == nil || len(*l.values) == 0 {
		return ""
	}
	return strings.Join(*l.values, ",")
}

// Type implements pflag.Value; the help shows it.
func (l *list) Type() string { return "list" }
