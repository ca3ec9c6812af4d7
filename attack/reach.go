package attack

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/engine"
)

// Reach implements engine.Servers.
func (s *system) Reach() (reach engine.Reach) {
	if s.test.Nodes == 1 || s.kind == cluster.Proxy { // Nodes behind proxies may bypass them.
		return reach
	}
	silent := s.Silent()
	var closed []string
	for _, id := range s.Members() {
		if ports := s.Unreachable(id); len(ports) > 0 {
			closed = append(closed, fmt.Sprintf("%s on node %d", joinNumbers(ports[:min(len(ports), maxShown)]), id))
		}
	}
	var parts []string
	switch {
	case len(silent) == s.test.Nodes:
		parts = append(parts, "no data passed between the nodes")
	case len(silent) > 0:
		parts = append(parts, "no data passed to or from node "+joinNumbers(silent))
	}
	// A host's loopback is private by design, so its ports matter only if nothing else is used.
	if len(closed) > 0 && (len(silent) > 0 || s.kind != cluster.Hosts) {
		advice := "If they need those, set `network: hosts`, where every port works"
		if s.kind == cluster.Hosts {
			advice = "If they need those, let the server listen on {ip} instead of localhost"
		}
		parts = append(parts, fmt.Sprintf("the nodes cannot reach each other's ports %s. %s", firstOf(slices.Clip(closed)), advice))
	}
	return engine.Reach{Gaps: strings.Join(parts, ", and "), KeptApart: len(silent) > 0 && len(closed) > 0}
}

func joinNumbers[N uint16 | uint64](numbers []N) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", ", ")
}
