package nemesis

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// ParseBandwidth converts a text such as "10Mbit" or "10 Mbit/s" to bytes per second.
func ParseBandwidth(text string) (bytesPerSecond int, err error) {
	for unit, scale := range map[string]float64{"kbit": 1e3, "Mbit": 1e6, "Gbit": 1e9} {
		number, found := strings.CutSuffix(strings.TrimSuffix(text, "/s"), unit)
		n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if bits := n * scale; found && err == nil && bits >= 1e3 && bits <= 1e10 {
			return int(bits / 8), nil
		}
	}
	return 0, fmt.Errorf("expected a bandwidth between 1kbit and 10Gbit, such as 10Mbit, got %.64q", text)
}

// limitedNetwork is a Network with a Throttle that never ends.
type limitedNetwork struct {
	Network
	links []relay.Link
	limit relay.Rule
}

// Limit limits all links between the nodes to a valid bandwidth. Faults that are applied to the
// returned Network add to the limit, and healing does not remove it.
func Limit(network Network, nodes int, bandwidth string) Network {
	s := Step{Kind: Throttle, Nodes: nodeIDs(nodes), Bandwidth: bandwidth}
	limited := limitedNetwork{network, s.links(nodes), s.rule()}
	limited.Set(nil)
	return limited
}

func (n limitedNetwork) Set(rules map[relay.Link]relay.Rule) {
	merged := map[relay.Link]relay.Rule{}
	maps.Copy(merged, rules)
	for _, l := range n.links {
		merged[l] = merge(merged[l], n.limit)
	}
	n.Network.Set(merged)
}
