package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// PortRange is a range of TCP ports, including both ends.
type PortRange struct{ First, Last int }

// DefaultPorts are below the ports that systems assign to outgoing connections, so that no such
// connection takes the port of a node that is down.
var DefaultPorts = PortRange{20000, 31999}

// ParsePortRange parses a range such as "20000-31999".
func ParsePortRange(text string) (PortRange, error) {
	from, to, _ := strings.Cut(text, "-")
	first, firstErr := strconv.Atoi(strings.TrimSpace(from))
	last, lastErr := strconv.Atoi(strings.TrimSpace(to))
	if firstErr != nil || lastErr != nil || first < 1024 || last < first || last > 65535 {
		return PortRange{}, fmt.Errorf("expected the first and the last port, between 1024 and 65535, such as %v; got %.40q", DefaultPorts, text)
	}
	return PortRange{first, last}, nil
}

func (r PortRange) String() string { return fmt.Sprintf("%d-%d", r.First, r.Last) }

// Len returns the number of ports.
func (r PortRange) Len() int { return r.Last - r.First + 1 }

// assign returns the numbers of the ports of a host. Those that are not given come from the range.
func (r PortRange) assign(names []string, given map[string]uint16) (map[string]uint16, error) {
	numbers := map[string]uint16{}
	maps.Copy(numbers, given)
	next := r.First
	for _, name := range names {
		for ; numbers[name] == 0; next++ {
			if next > r.Last {
				return nil, fmt.Errorf("all ports in %v are in use: choose a larger port-range", r)
			}
			if !slices.Contains(slices.Collect(maps.Values(given)), uint16(next)) {
				numbers[name] = uint16(next)
			}
		}
	}
	return numbers, nil
}

// reserve listens at a free port on loopback.
func (r PortRange) reserve() (net.Listener, error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // Such a listener takes no socket filter, which the relay needs.
	for _, i := range rand.Perm(r.Len()) {
		l, err := config.Listen(context.Background(), "tcp4", fmt.Sprint("127.0.0.1:", r.First+i))
		if !errors.Is(err, syscall.EADDRINUSE) {
			return l, err
		}
	}
	return nil, fmt.Errorf("all ports in %v are in use: choose a larger port-range", r)
}
