package config

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// selectors are the flags that select keys, data or what is checked, in any command. Whoever gives
// one of them twice probably expects both values to count (CFG-7).
var selectors = []string{
	"prefix", "from", "to", "key", "cursor", "resume", "columns", "expect-value", "expect-version", "user", "role",
	"at", "from-cluster", "plan", "file", "model", "consistency", FileFlag,
}

// Reader reads the values of flags as users mean them, from whichever source they come.
type Reader struct {
	// LookupEnv returns an environment variable.
	LookupEnv func(string) (string, bool)
	// Warn reports a value that earlier versions read differently.
	Warn func(string)
}

// Attach makes the reader interpret all values of the flags before the flags parse them.
func (r *Reader) Attach(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if _, attached := f.Value.(*value); attached || f.Value.Type() == "bool" || takesList(f) {
			return
		}
		if f.DefValue == "0s" {
			f.DefValue = "0" // The help omits a zero default only if it recognizes the value's type or text.
		}
		f.Value = &value{Value: f.Value, reader: r, flag: f}
	})
}

func takesList(f *pflag.Flag) bool {
	_, slice := f.Value.(pflag.SliceValue)
	return slice || f.Value.Type() == "list"
}

// value is a flag that takes one value.
type value struct {
	pflag.Value
	reader *Reader
	flag   *pflag.Flag
}

// Set implements pflag.Value.
func (v *value) Set(text string) (err error) {
	integer := strings.HasPrefix(strings.TrimPrefix(v.Type(), "u"), "int")
	switch {
	case integer:
		text = v.decimal(text)
	case v.Type() == "string" && slices.Contains(paths, v.flag.Name):
		if text, err = v.reader.path(text, v.flag.Name == dataFlag); err != nil {
			return err
		}
	}
	earlier := v.String()
	err = v.Value.Set(text)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return errors.New("the number is out of range")
	case errors.Is(err, strconv.ErrSyntax) && integer && v.Type()[0] == 'u':
		return errors.New("expected a whole number that is not negative")
	case errors.Is(err, strconv.ErrSyntax) && integer:
		return errors.New("expected a whole number")
	case errors.Is(err, strconv.ErrSyntax):
		return errors.New("expected a number")
	case err != nil && v.Type() == "duration":
		return errors.New("expected a duration with a unit, such as 500ms, 30s or 24h")
	case err == nil && v.flag.Changed && earlier != v.String():
		return v.override(earlier)
	}
	return err
}

// override returns an error unless a flag may replace its earlier value on the command line.
func (v *value) override(earlier string) error {
	if slices.Contains(selectors, v.flag.Name) {
		return fmt.Errorf("the flag takes one value, and was already given as %q", earlier)
	}
	if v.flag.Name != dataFlag {
		return nil
	}
	if entries, _ := os.ReadDir(earlier); len(entries) > 0 {
		v.reader.Warn(fmt.Sprintf("--%s %s replaces --%[1]s %[3]s, which has data", dataFlag, v.String(), earlier))
	}
	return nil
}

// padded matches a number with leading zeros, which pflag would read as octal.
var padded = regexp.MustCompile(`^([+-]?)0[0_]*([0-9][0-9_]*)$`)

// decimal removes the leading zeros of a number (CFG-6).
func (v *value) decimal(text string) string {
	number := padded.ReplaceAllString(text, "$1$2")
	octal, err := strconv.ParseInt(text, 0, 64)
	if meant, _ := strconv.ParseInt(number, 0, 64); err == nil && octal != meant {
		v.reader.Warn(fmt.Sprintf("%s %s means %d, but earlier versions read it as the octal number %d: write %[3]d, or %[4]d to keep what they used",
			v.flag.Name, text, meant, octal))
	}
	return number
}

// Bool interprets the words for true and false of YAML 1.1 and 1.2. ok is false for other words.
func Bool(word string) (value, ok bool) {
	switch strings.ToLower(word) {
	case "true", "yes", "y", "on":
		return true, true
	case "false", "no", "n", "off":
		return false, true
	}
	return false, false
}
