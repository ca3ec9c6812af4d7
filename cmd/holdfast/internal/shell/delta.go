package shell

import (
	"strconv"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// ParseDelta parses the optional DELTA argument of an increment, which defaults to 1.
func ParseDelta(args []string) (int64, error) {
	if len(args) == 0 {
		return 1, nil
	}
	n, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil {
		return 0, exit.Usagef("example: incr visits 5", "DELTA must be a 64-bit integer, got %q", args[0])
	}
	return n, nil
}
