package config

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// Source is where a value came from.
type Source string

// The sources, in order of precedence (CFG-1).
const (
	FromFlag    Source = "flag"
	FromEnv     Source = "env"
	FromFile    Source = "file"
	FromDefault Source = "default"
)

// EnvPrefix is the prefix of all environment variables.
const EnvPrefix = "HOLDFAST_"

// FileFlag is the flag that names the configuration file. It cannot be set in the file.
const FileFlag = "config"

// SettingsOf is the annotation of a command that uses the settings of another command. Its value
// names that command's section in the file.
const SettingsOf = "holdfast-settings-of"

// argument marks flags that are not settings.
const argument = "holdfast-argument"

// resolved marks flags that were set from the environment or the file.
const resolved = "holdfast-resolved"

// Setting is a flag's value with its origin.
type Setting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source Source `json:"origin"`
	// Where is the flag, variable, or file and line.
	Where string `json:"where,omitempty"`
}

// EnvName returns the environment variable of a setting.
func EnvName(name string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// Argument marks flags that apply to one invocation and are not settings, such as --expect-version
// (CFG-4).
func Argument(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := flags.SetAnnotation(name, argument, nil); err != nil {
			panic("config: " + err.Error())
		}
	}
}

// IsSetting reports whether a flag may be set in the environment and in the file.
func IsSetting(f *pflag.Flag) bool {
	_, local := f.Annotations[argument]
	return !local && !f.Hidden && f.Name != "help" && f.Name != FileFlag
}

// Given reports whether a setting has a value from any source other than its default. pflag's
// Changed only covers the command line.
func Given(flags *pflag.FlagSet, name string) bool {
	f := flags.Lookup(name)
	_, set := f.Annotations[resolved]
	return set || f.Changed
}

// Names returns the names of the flags that are settings.
func Names(flags *pflag.FlagSet) []string {
	var names []string
	flags.VisitAll(func(f *pflag.Flag) {
		if IsSetting(f) {
			names = append(names, f.Name)
		}
	})
	return names
}

// Resolve sets the flags of a command that the command line does not set, and returns all settings
// in the order of their names, --config first. The command is named as in Known.
func Resolve(command string, flags *pflag.FlagSet, lookup func(string) (string, bool), known Known) ([]Setting, error) {
	var settings []Setting
	var f *file
	if at := flags.Lookup(FileFlag); at != nil {
		s, err := resolve(at, entry{}, "", false, lookup)
		if err != nil {
			return nil, err
		}
		settings = append(settings, s)
		if path := at.Value.String(); path != "" {
			if f, err = readFile(path, known); err != nil {
				return nil, err
			}
		}
	}
	var failed error
	flags.VisitAll(func(flag *pflag.Flag) {
		if failed != nil || !IsSetting(flag) {
			return
		}
		e, inFile := f.find(command, flag.Name)
		where := ""
		if inFile {
			where = fmt.Sprintf("%s:%d", f.path, e.line)
		}
		s, err := resolve(flag, e, where, inFile, lookup)
		settings, failed = append(settings, s), err
	})
	return settings, failed
}

func resolve(flag *pflag.Flag, e entry, where string, inFile bool, lookup func(string) (string, bool)) (Setting, error) {
	s := Setting{Name: flag.Name, Source: FromDefault}
	value := ""
	if variable, ok := lookup(EnvName(flag.Name)); flag.Changed {
		s.Source, s.Where = FromFlag, "--"+flag.Name
	} else if ok && variable != "" {
		s.Source, s.Where, value = FromEnv, EnvName(flag.Name), variable
	} else if inFile {
		s.Source, s.Where, value = FromFile, where, e.value
	}
	if s.Source == FromFile && e.several && !takesList(flag) {
		return s, exit.Usagef("put the value in quotes if it begins with a bracket or a brace", "%s in %s takes one value, not a list or a mapping", flag.Name, s.Where)
	}
	if s.Source == FromEnv || s.Source == FromFile {
		if err := flag.Value.Set(written(flag, value)); err != nil {
			return s, exit.Usagef("correct it, or set --"+flag.Name, "invalid value %q of %s in %s: %w", value, flag.Name, s.Where, err)
		}
		if flag.Annotations == nil {
			flag.Annotations = map[string][]string{}
		}
		flag.Annotations[resolved] = nil
	}
	s.Value = flag.Value.String()
	return s, nil
}

// written normalizes a value from the environment or the file for its flag. It removes the trailing
// line break that a YAML block or a Windows file leaves, and translates YAML's words for true and
// false.
func written(flag *pflag.Flag, value string) string {
	value = strings.TrimSpace(value)
	if b, ok := Bool(value); ok && flag.Value.Type() == "bool" {
		return strconv.FormatBool(b)
	}
	return value
}

// LockTokenVariable passes the fencing token to the command of `holdfast lock`. It is not a
// setting.
const LockTokenVariable = EnvPrefix + "LOCK_TOKEN"

// ofService matches the variables that Kubernetes sets in all containers for a Service named
// holdfast or holdfast-something.
var ofService = regexp.MustCompile(`_SERVICE_(HOST|PORT(_\w+)?)$|_PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$`)

// UnknownVariables returns the variables that have EnvPrefix but are not a setting of any command,
// each as NAME or "NAME, did you mean OTHER?".
func UnknownVariables(environ []string, known Known) []string {
	names := []string{EnvName(FileFlag), LockTokenVariable}
	for _, name := range known.settings() {
		names = append(names, EnvName(name))
	}
	var out []string
	for _, pair := range environ {
		name, _, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, EnvPrefix) || slices.Contains(names, name) || ofService.MatchString(name) {
			continue
		}
		if near := suggest.Nearest(name, names); near != "" {
			name += ", did you mean " + near + "?"
		}
		out = append(out, name)
	}
	return out
}
