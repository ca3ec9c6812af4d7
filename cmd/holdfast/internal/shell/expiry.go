package shell

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
)

// ExpiryUsage shows the options that CutExpiry accepts.
const ExpiryUsage = "[--ttl TTL | --keep-ttl]"

// CutExpiry removes --ttl TTL or --keep-ttl from either end of the arguments of a write, or Redis's
// EX, PX or KEEPTTL from their end. The write needs least arguments, so that a key or a value that
// looks like an option is left alone. Without an option the expiry is the fallback.
func CutExpiry(args []string, least int, fallback keyops.Expiry) ([]string, keyops.Expiry, error) {
	var options []keyops.Expiry
	for len(args) > least {
		e, rest, err := cutOption(args, len(args) >= least+2)
		if err != nil {
			return nil, e, err
		}
		if len(rest) == len(args) {
			break
		}
		options, args = append(options, e), rest
	}
	if len(options) > 1 {
		return nil, fallback, exit.Usagef("use only one of "+ExpiryUsage, "a write takes one option for its TTL, got %d", len(options))
	}
	return args, cmp.Or(append(options, fallback)...), nil
}

// cutOption removes one option. pair allows an option of two words.
func cutOption(args []string, pair bool) (e keyops.Expiry, rest []string, err error) {
	n := len(args)
	first, last, name := args[0], args[n-1], strings.ToUpper(args[n-2])
	switch {
	case last == "--keep-ttl" || strings.EqualFold(last, "KEEPTTL"):
		return keyops.Expiry{Keep: true}, args[:n-1], nil
	case first == "--keep-ttl":
		return keyops.Expiry{Keep: true}, args[1:], nil
	case strings.HasPrefix(last, "--ttl="):
		return withTTL(strings.TrimPrefix(last, "--ttl="), args[:n-1])
	case strings.HasPrefix(first, "--ttl="):
		return withTTL(strings.TrimPrefix(first, "--ttl="), args[1:])
	case pair && name == "--TTL":
		return withTTL(last, args[:n-2])
	case pair && first == "--ttl":
		return withTTL(args[1], args[2:])
	case pair && (name == "EX" || name == "PX"):
		if _, err := strconv.Atoi(last); err == nil {
			last += map[string]string{"EX": "s", "PX": "ms"}[name]
		}
		return withTTL(last, args[:n-2])
	case last == "--ttl":
		return e, nil, exit.Usagef("example: --ttl 30s", "--ttl needs a duration")
	}
	return e, args, nil
}

func withTTL(text string, rest []string) (keyops.Expiry, []string, error) {
	ttl, err := keyops.ParseTTL(text)
	return keyops.Expiry{TTL: ttl}, rest, err
}
