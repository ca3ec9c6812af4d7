package hashing

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// ringConfig is small enough to draw: with one replica, a partition has the color of one node. With
// this seed, no virtual node hides another one or lies on the border of a partition.
var ringConfig = Config{Seed: 433, Partitions: 12, Replicas: 1, VirtualNodes: 4}

// ringState is what the picture shows of a cluster.
type ringState struct {
	nodes  []Node
	points []point
	// first has the first node of each partition's walk, which a ring alone would choose.
	first  Placement
	placed Placement
}

func newRingState(t *testing.T, n int, current Placement) ringState {
	s := ringState{nodes: alike(n)}
	s.points = ring(ringConfig, s.nodes)
	for walk := range slices.Chunk(walks(ringConfig, s.nodes), n) {
		s.first = append(s.first, []uint64{s.nodes[walk[0]].ID})
	}
	var err error
	s.placed, err = Place(ringConfig, s.nodes, current)
	require.NoError(t, err)
	return s
}

// held returns the number of partitions of each node.
func (s ringState) held(p Placement) []int {
	counts := make([]int, len(s.nodes))
	for _, list := range p {
		counts[list[0]-1]++
	}
	return counts
}

// row describes a placement in one line.
func (s ringState) row(name string, p Placement) string {
	var owners strings.Builder
	for _, list := range p {
		fmt.Fprintf(&owners, "%3d", list[0])
	}
	return fmt.Sprintf("%d nodes, %-11s%s   per node %v", len(s.nodes), name, &owners, s.held(p))
}

// Goal: the picture of docs/tour/3-ring.md is current, and shows what that page says: Place is fair
// where the ring alone is not, and a join only moves partitions to the new node. Use -rewrite to
// write the picture, and -v to see it as a table.
func TestPictureOfTheRingIsCurrent(t *testing.T) {
	before := newRingState(t, 3, nil)
	after := newRingState(t, 4, before.placed)
	fmt.Fprintf(t.Output(), "%-20s", "partition")
	for i := range ringConfig.Partitions {
		fmt.Fprintf(t.Output(), "%3d", i+1)
	}
	fmt.Fprintln(t.Output())
	for _, s := range []ringState{before, after} {
		fmt.Fprintln(t.Output(), s.row("ring alone", s.first))
		fmt.Fprintln(t.Output(), s.row("Holdfast", s.placed))
		require.NotEqual(t, s.held(s.placed), s.held(s.first))
	}
	require.Equal(t, []int{4, 4, 4}, before.held(before.placed))
	require.Equal(t, []int{3, 3, 3, 3}, after.held(after.placed))
	require.Equal(t, 3, Moves(before.placed, after.placed))
	requireCurrent(t, "../docs/img/ring.svg", drawRings(before, after))
}

// nodeColors is indexed by node ID. White text is readable on each color.
var nodeColors = []string{1: colorOurs, 2: "#00845f", 3: "#8a5fbf", 4: colorModulo}

// The radiuses of a ring's parts, from the inside out.
const (
	radiusNumbers = 82
	radiusPlaced  = 120
	radiusFirst   = 152
	radiusPoints  = 170
)

// dial draws around a center. Positions are fractions of the ring, clockwise from the top.
type dial struct {
	panel
	x, y float64
}

// at converts the products for the same reason as panel.y.
func (d dial) at(position, radius float64) (x, y float64) {
	sin, cos := math.Sincos(2 * math.Pi * position)
	return d.x + float64(radius*sin), d.y - float64(radius*cos)
}

// arc draws the range of the partition with index i, in the color of a node.
func (d dial) arc(i int, radius, width float64, node uint64) {
	const gap = 0.002
	parts := float64(ringConfig.Partitions)
	x1, y1 := d.at(float64(i)/parts+gap, radius)
	x2, y2 := d.at(float64(i+1)/parts-gap, radius)
	fmt.Fprintf(d.b, `<path d="M%.1f %.1f A%g %g 0 0 1 %.1f %.1f" fill="none" stroke="%s" stroke-width="%g"/>`+"\n",
		x1, y1, radius, radius, x2, y2, nodeColors[node], width)
}

func (d dial) label(position, radius float64, style, text string) {
	x, y := d.at(position, radius)
	d.text(x, y+4, "middle", style, text)
}

// draw draws a state, and marks the partitions that were elsewhere in the previous placement.
func (d dial) draw(title string, s ringState, previous Placement) {
	d.text(d.x, 34, "middle", `font-size="16" font-weight="600"`, title)
	fmt.Fprintf(d.b, `<circle cx="%g" cy="%g" r="%d" fill="none" stroke="%s"/>`+"\n", d.x, d.y, radiusPoints, colorGrid)
	for i, list := range s.placed {
		middle := (float64(i) + 0.5) / float64(ringConfig.Partitions)
		d.arc(i, radiusPlaced, 46, list[0])
		d.arc(i, radiusFirst, 7, s.first[i][0])
		d.label(middle, radiusNumbers, `fill="#57606a"`, fmt.Sprintf("p%d", i+1))
		owner := fmt.Sprint(list[0])
		if previous != nil && previous[i][0] != list[0] {
			owner = fmt.Sprintf("%d→%d", previous[i][0], list[0])
		}
		d.label(middle, radiusPlaced, `fill="#ffffff" font-size="14" font-weight="600"`, owner)
	}
	for _, p := range s.points {
		x, y := d.at(float64(p.hash)/math.MaxUint64, radiusPoints)
		fmt.Fprintf(d.b, `<circle cx="%.1f" cy="%.1f" r="5.5" fill="%s" stroke="#ffffff"/>`+"\n", x, y, nodeColors[s.nodes[p.node].ID])
	}
	d.text(d.x, d.y-14, "middle", `fill="#57606a"`, "partitions per node")
	d.text(d.x, d.y+5, "middle", `font-weight="600"`, "Holdfast: "+strings.Trim(fmt.Sprint(s.held(s.placed)), "[]"))
	d.text(d.x, d.y+23, "middle", "", "ring alone: "+strings.Trim(fmt.Sprint(s.held(s.first)), "[]"))
}

// drawRings draws the picture of docs/tour/3-ring.md.
func drawRings(before, after ringState) string {
	var b strings.Builder
	beginPicture(&b, 546, "The ring before and after node 4 joins",
		"Twelve equal partitions, and four virtual nodes for each node. The ring alone would divide the partitions unevenly. "+
			"Holdfast gives each of three nodes four partitions, and moves one from each of them to node 4.")
	p := panel{b: &b}
	dial{p, 225, 232}.draw("Three nodes", before, nil)
	dial{p, 655, 232}.draw("Node 4 has joined", after, before.placed)
	for i, n := range after.nodes {
		x := 270 + 90*i
		fmt.Fprintf(&b, `<rect x="%d" y="425" width="14" height="14" fill="%s"/>`+"\n", x, nodeColors[n.ID])
		p.text(float64(x+20), 436, "start", "", fmt.Sprintf("node %d", n.ID))
	}
	for i, line := range []string{
		"Hashes grow clockwise from the top. The partitions p1 to p12 are equal ranges of them.",
		"Dots: the virtual nodes.",
		"Thin band: the choice of the ring alone, which is the first dot after the start of the range.",
		"Wide band: the node that Holdfast chooses. An arrow marks a partition that has moved.",
	} {
		p.text(180, float64(466+20*i), "start", "", line)
	}
	b.WriteString("</svg>\n")
	return b.String()
}
