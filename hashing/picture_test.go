package hashing

import (
	"flag"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var rewrite = flag.Bool("rewrite", false, "write the pictures of the manual")

// The chart shows a cluster that grows from one node to sixteen.
const (
	pictureNodes      = 16
	picturePartitions = 256
	pictureReplicas   = 3
	pictureSeed       = 42
)

// scheme places partitions on nodes 1..n, given the current placement.
type scheme func(n int, current Placement) Placement

func pictureConfig() Config {
	return Config{Seed: pictureSeed, Partitions: picturePartitions, Replicas: pictureReplicas}
}

func ours(n int, current Placement) Placement {
	p, err := Place(pictureConfig(), alike(n), current)
	if err != nil {
		panic(err)
	}
	return p
}

// modulo is the naive scheme: partition i on the nodes i, i+1, … modulo their number.
func modulo(n int, _ Placement) Placement {
	out := make(Placement, picturePartitions)
	for i := range out {
		for k := range min(pictureReplicas, n) {
			out[i] = append(out[i], uint64((i+k)%n)+1)
		}
	}
	return out
}

// ringAlone is consistent hashing without bounds: the first nodes of the walk.
func ringAlone(n int, _ Placement) Placement {
	order := walks(pictureConfig(), alike(n))
	out := make(Placement, picturePartitions)
	for i := range out {
		for _, of := range order[i*n : i*n+min(pictureReplicas, n)] {
			out[i] = append(out[i], uint64(of)+1)
		}
	}
	return out
}

// growth is the result of a scheme, at index n-1 for n nodes.
type growth struct {
	moved     []int     // replicas copied when the node joined
	led       []int     // leaders changed then
	deviation []float64 // largest distance of a node from its fair share, in replicas
}

func grow(s scheme) growth {
	var g growth
	var last Placement
	for n := 1; n <= pictureNodes; n++ {
		next := s(n, last)
		changed, held := 0, make([]int, n)
		for i, list := range next {
			if last != nil && last[i][0] != list[0] {
				changed++
			}
			for _, id := range list {
				held[id-1]++
			}
		}
		worst, total := 0, picturePartitions*min(pictureReplicas, n)
		for _, h := range held {
			worst = max(worst, h*n-total, total-h*n)
		}
		g.moved = append(g.moved, Moves(last, next))
		g.led = append(g.led, changed)
		g.deviation = append(g.deviation, float64(worst)/float64(n))
		last = next
	}
	return g
}

// leastMoves is the least number of replicas that the n-th of equal nodes must receive in any fair
// scheme.
func leastMoves(n int) int {
	return picturePartitions * min(pictureReplicas, n) / n
}

// Goal: the chart of docs/concepts/sharding.md is current, and this scheme moves least and is fair,
// unlike the others. Use -rewrite to write the chart.
func TestPictureOfBalanceAndMovementIsCurrent(t *testing.T) {
	mine, naive, ring := grow(ours), grow(modulo), grow(ringAlone)
	for i := 1; i < pictureNodes; i++ {
		require.GreaterOrEqual(t, mine.moved[i], leastMoves(i+1))
		require.LessOrEqual(t, mine.moved[i], leastMoves(i+1)+1, "a share that is not whole may be rounded up")
		require.Less(t, mine.deviation[i], 1.0)
		require.LessOrEqual(t, mine.led[i], picturePartitions/(i+1)+1)
		require.GreaterOrEqual(t, naive.moved[i], mine.moved[i])
	}
	require.Greater(t, slices.Max(ring.deviation), 10.0)

	requireCurrent(t, "../docs/img/sharding-balance.svg", drawPicture(mine, naive, ring))
}

// requireCurrent compares a file with its picture. With -rewrite it writes the file first.
func requireCurrent(t *testing.T, file, picture string) {
	t.Helper()
	if *rewrite {
		require.NoError(t, os.WriteFile(file, []byte(picture), 0o644))
	}
	have, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, picture, string(have), "%s is not current: run go test ./hashing -run Picture -rewrite, and look at it", file)
}
