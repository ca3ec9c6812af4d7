package rerun

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
)

// Pattern returns the argument of -run that matches exactly the test or subtest with a name.
func Pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

// Flags returns the flags that this program was given and that the package under test defines.
func Flags() (flags []string) {
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			flags = append(flags, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	return flags
}
