package keys

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/bounded"
)

const valueHelp = "VALUE is used as given, except - (read standard input) and @FILE (read a file); --literal disables both."

// maxRead bounds what is read from standard input or a file. The cluster's own limit on values is
// lower.
const maxRead = 64 << 20

// value returns the value that an argument specifies.
func (s *commands) value(arg string, literal bool) ([]byte, error) {
	switch {
	case literal:
	case arg == "-":
		return readValue(s.streams.In, "standard input")
	case len(arg) > 0 && arg[0] == '@':
		f, err := os.Open(arg[1:])
		if err != nil {
			return nil, exit.Usagef("use --literal for a value that begins with @", "cannot read the value: %w", err)
		}
		defer f.Close()
		return readValue(f, arg[1:])
	}
	return []byte(arg), nil
}

func readValue(r io.Reader, from string) ([]byte, error) {
	data, err := bounded.ReadAll(r, maxRead)
	switch {
	case errors.Is(err, bounded.ErrTooLarge):
		return nil, exit.With(exit.Denied, fmt.Errorf("the value from %s has more than %d bytes (the write was not applied)", from, maxRead),
			"split it over several keys")
	case err != nil:
		return nil, fmt.Errorf("cannot read the value from %s: %w", from, err)
	}
	return data, nil
}

func checkKey(key string) error {
	if key == "" {
		return exit.Usagef("a key must be at least one byte long", "the key is empty")
	}
	return nil
}
