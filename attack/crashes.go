package attack

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
)

// DescribeCrashes implements engine.Servers.
func (s *system) DescribeCrashes(nodes []int, origin, from, to time.Time) (lines []string) {
	for _, crash := range suspects(involving(s.Crashes(), nodes), from, to) {
		text := fmt.Sprintf("At %.2f s, node %d was killed", crash.At.Sub(origin).Seconds(), crash.Node)
		if crash.Power {
			text = fmt.Sprintf("At %.2f s, node %d lost power (filesystem: %s)", crash.At.Sub(origin).Seconds(), crash.Node, s.test.Filesystem)
		}
		if crash.Site != "" {
			text += " at the call site `" + crash.Site + "`"
		}
		if _, err := os.Stat(crash.Copy); err == nil {
			text += ". Its data, as that left it, is in " + crash.Copy
		}
		lines = append(lines, text+".")
		for _, undone := range crash.Undone[:min(len(crash.Undone), maxShown)] {
			lines = append(lines, "- "+undone)
		}
		if more := len(crash.Undone) - maxShown; more > 0 {
			lines = append(lines, fmt.Sprintf("- %d more are in the node's log", more))
		}
	}
	if len(lines) > 0 {
		lines = append(lines, "The cause may also be an earlier crash. The logs of the nodes describe all of them.")
	}
	return lines
}

// involving returns the crashes of some nodes.
func involving(crashes []cluster.Crash, nodes []int) []cluster.Crash {
	return slices.DeleteFunc(crashes, func(c cluster.Crash) bool { return !slices.Contains(nodes, int(c.Node)) })
}

// suspects returns the first crash between two times, or else the last one before them. If that has
// undone nothing, the nearest one that has follows, since recovery may have been the victim. Nodes
// that lost power together count as one crash.
func suspects(crashes []cluster.Crash, from, to time.Time) []cluster.Crash {
	near := slices.DeleteFunc(slices.Clone(crashes), func(c cluster.Crash) bool { return c.At.Before(from) || c.At.After(to) })
	if len(near) == 0 {
		near = slices.DeleteFunc(slices.Clone(crashes), func(c cluster.Crash) bool { return c.At.After(to) })
		slices.Reverse(near)
	}
	if len(near) == 0 {
		return nil
	}
	harmful := near[max(0, slices.IndexFunc(near, func(c cluster.Crash) bool { return len(c.Undone) > 0 }))]
	return slices.DeleteFunc(slices.Clone(crashes), func(c cluster.Crash) bool { return !c.At.Equal(near[0].At) && !c.At.Equal(harmful.At) })
}
