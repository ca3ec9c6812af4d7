package maelstrom

import "math"

// topologies say whether two of n nodes, numbered from 0 with a < b, are neighbors.
var topologies = map[string]func(a, b, n int) bool{
	"grid": func(a, b, n int) bool {
		width := int(math.Ceil(math.Sqrt(float64(n))))
		return b == a+width || b == a+1 && b%width != 0
	},
	"line":  func(a, b, _ int) bool { return b == a+1 },
	"total": func(_, _, _ int) bool { return true },
	"tree":  tree(2),
	"tree2": tree(2),
	"tree3": tree(3),
	"tree4": tree(4),
}

func tree(children int) func(a, b, n int) bool {
	return func(a, b, _ int) bool { return a == (b-1)/children }
}

// neighbors returns the content of the topology message.
func neighbors(topology string, nodes Names) map[string][]string {
	adjacent, all := topologies[topology], map[string][]string{}
	for a := range nodes {
		list := []string{}
		for b := range nodes {
			if a != b && adjacent(min(a, b), max(a, b), len(nodes)) {
				list = append(list, nodes[b])
			}
		}
		all[nodes[a]] = list
	}
	return all
}
