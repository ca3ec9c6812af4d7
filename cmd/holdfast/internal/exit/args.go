package exit

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/plural"
)

// Args checks the number of arguments of a command; most -1 is no bound.
func Args(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		err := CheckCount(c.CommandPath(), least, most, len(args))
		if err == nil {
			return nil
		}
		return Usagef("usage: "+c.UseLine()+"; `"+c.CommandPath()+" --help` has examples", "%w", err)
	}
}

// CheckCount says how many arguments a command requires if it did not get them.
func CheckCount(command string, least, most, got int) error {
	if got >= least && (most < 0 || got <= most) {
		return nil
	}
	want := plural.Of(max(least, most), "argument")
	switch {
	case most == 0:
		return fmt.Errorf("%s takes no arguments, got %d", command, got)
	case most < 0:
		want = "at least " + want
	case least < most:
		want = fmt.Sprintf("%d to %s", least, want)
	}
	return fmt.Errorf("%s requires %s, got %d", command, want, got)
}

// CheckRange rejects a setting that is out of range.
func CheckRange[N int | uint32 | uint64](flag string, n, least, most N, next string) error {
	if n >= least && n <= most {
		return nil
	}
	return Usagef(next, "%s must be %d to %d, got %d", flag, least, most, n)
}
