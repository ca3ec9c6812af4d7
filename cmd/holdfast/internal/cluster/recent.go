package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// rowTime is the time that a row of a table covers.
	rowTime = 5 * time.Minute
	// slowCommit is the 99th percentile of log commits, in milliseconds, above which a disk is
	// slow: a quarter of the default election timeout, as in the alert HoldfastSlowDisk.
	slowCommit = 50
)

// Recent holds the measurements of the last hour, for the console.
type Recent struct {
	Nodes []NodeLoad `json:"nodes"`
	// Slow says which disks are slow, and what to do.
	Slow *Problem `json:"slow,omitempty"`
}

// NodeLoad is what one node measured.
type NodeLoad struct {
	Node uint64 `json:"node"`
	// Missing explains why the node has no current measurements. Points and Rows then hold what it
	// reported earlier.
	Missing string `json:"missing,omitempty"`
	// Disk is the 99th percentile of log commits in the last minutes, as text.
	Disk      string `json:"disk"`
	DiskLevel Level  `json:"disk_level"`
	// Points are the samples, and Rows the same in steps of rowTime, oldest first.
	Points []Point `json:"points"`
	Rows   []Point `json:"rows"`
}

// Point holds a node's measurements for one interval.
type Point struct {
	// At is the end of a sample, or the start of a row, in milliseconds since 1970.
	At int64 `json:"at"`
	// Requests is the number of completed requests per second.
	Requests float64 `json:"requests"`
	// Median and P99 are the latencies of reads and writes, and Commit is the 99th percentile of
	// log commits, in milliseconds. They are nil if there were none.
	Median *float64 `json:"median"`
	P99    *float64 `json:"p99"`
	Commit *float64 `json:"commit"`
	// Errors counts the responses whose code is in failures, and Codes breaks them down by code.
	Errors uint32 `json:"errors"`
	Codes  string `json:"codes,omitempty"`
}

// failures are the response codes that should be rare. All other codes occur in normal operation.
var failures = []kvpb.Code{kvpb.Code_OVERLOADED, kvpb.Code_UNAVAILABLE, kvpb.Code_OUTCOME_UNKNOWN}

// Recent asks all nodes for what they measured in the last hour. It adds the samples to a history,
// and includes the earlier samples that the nodes no longer have (CLUS-9).
func (m *Mover) Recent(ctx context.Context, history *History) (*Recent, error) {
	p, err := m.Ask(ctx)
	if err != nil {
		return nil, err
	}
	out := &Recent{Nodes: []NodeLoad{}}
	for _, n := range p.Nodes {
		if n.State != stateRemoved {
			out.Nodes = append(out.Nodes, NodeLoad{Node: n.Node, Disk: unknown, DiskLevel: LevelOK, Points: []Point{}, Rows: []Point{}})
		}
	}
	var asked sync.WaitGroup
	var mu sync.Mutex
	for i := range out.Nodes {
		asked.Go(func() {
			l := &out.Nodes[i]
			fresh := l.ask(ctx, p.node(l.Node))
			now := time.Now()
			mu.Lock()
			defer mu.Unlock()
			if all := history.merge(l.Node, fresh, now); all != nil {
				l.fill(all, now)
			}
			if fresh == nil {
				l.Disk, l.DiskLevel = unknown, LevelOK
			}
		})
	}
	asked.Wait()
	history.keepOnly(out.Nodes)
	out.Slow = slowDisks(out.Nodes)
	return out, nil
}

// slowDisks returns the problem that names the slow disks, or nil if no disk is slow.
func slowDisks(nodes []NodeLoad) *Problem {
	var slow []string
	for _, n := range nodes {
		if n.DiskLevel == LevelBad {
			slow = append(slow, fmt.Sprintf("%s on node %d", strings.TrimPrefix(n.Disk, slowly), n.Node))
		}
	}
	if len(slow) == 0 {
		return nil
	}
	return &Problem{
		Text: "slow disk: log commits take " + strings.Join(slow, ", ") + " (99th percentile of 5 minutes)",
		Fix: "look for other programs that use the disk, and for its errors in the kernel's log; if it is merely slow, use a faster one " +
			"or a longer `--election-timeout` on all nodes",
	}
}

// slowly is the start of the message for a slow disk.
const slowly = "slow: "

// ask returns the samples of a node, or sets Missing and returns nil. A node that is known to be
// silent is skipped, because the query would have to time out.
func (l *NodeLoad) ask(ctx context.Context, n *PlacedNode) *kvpb.RecentResponse {
	if n.Dead || n.silent() || n.Address == "" {
		l.Missing = cmp.Or(n.shown(), unknown)
		return nil
	}
	r, err := nodestatus.QueryRecent(ctx, n.Address)
	switch {
	case errors.Is(err, nodestatus.ErrUnsupported):
		l.Missing = "its version does not report this: upgrade the node"
	case err != nil:
		l.Missing = "no answer: " + err.Error()
	case r.Node != n.Node:
		l.Missing = fmt.Sprintf("node %d responds at its address", r.Node)
	default:
		return r
	}
	return nil
}

func (l *NodeLoad) fill(r *kvpb.RecentResponse, now time.Time) {
	var row, last measured
	var begin time.Time
	end := func() {
		if row.length > 0 {
			l.Rows = append(l.Rows, row.point(r, begin))
		}
	}
	for _, s := range r.Samples {
		at := now.Add(-time.Duration(s.AgeMs) * time.Millisecond)
		var one measured
		one.add(s)
		l.Points = append(l.Points, one.point(r, at))
		if b := at.Truncate(rowTime); !b.Equal(begin) {
			end()
			row, begin = measured{}, b
		}
		row.add(s)
		if now.Sub(at) < rowTime {
			last.add(s)
		}
	}
	end()
	switch p99 := quantile(0.99, last.commits, r.CommitBounds); {
	case p99 == nil:
		l.Disk = "no commits"
	case *p99 > slowCommit:
		l.Disk, l.DiskLevel = slowly+milliseconds(*p99), LevelBad
	default:
		l.Disk = milliseconds(*p99)
	}
}

func milliseconds(ms float64) string {
	if ms < 10 {
		return fmt.Sprintf("%.1f ms", ms)
	}
	return fmt.Sprintf("%.0f ms", ms)
}

// measured is the sum of some samples.
type measured struct {
	length                        time.Duration
	responses, latencies, commits []uint32
}

func (m *measured) add(s *kvpb.Sample) {
	m.length += time.Duration(s.LengthMs) * time.Millisecond
	m.responses, m.latencies, m.commits = plus(m.responses, s.Responses), plus(m.latencies, s.Latencies), plus(m.commits, s.Commits)
}

// plus adds counts to sum, which may be shorter.
func plus(sum, counts []uint32) []uint32 {
	if more := len(counts) - len(sum); more > 0 {
		sum = append(sum, make([]uint32, more)...)
	}
	for i, n := range counts {
		sum[i] += n
	}
	return sum
}

func (m *measured) point(r *kvpb.RecentResponse, at time.Time) Point {
	p := Point{
		At: at.UnixMilli(), Median: quantile(0.5, m.latencies, r.LatencyBounds), P99: quantile(0.99, m.latencies, r.LatencyBounds),
		Commit: quantile(0.99, m.commits, r.CommitBounds),
	}
	all := uint64(0)
	for _, n := range m.responses {
		all += uint64(n)
	}
	p.Requests = round(float64(all) / max(m.length.Seconds(), 0.001))
	var codes []string
	for _, code := range failures {
		if int(code) < len(m.responses) && m.responses[code] > 0 {
			p.Errors += m.responses[code]
			codes = append(codes, fmt.Sprintf("%d %s", m.responses[code], code))
		}
	}
	p.Codes = strings.Join(codes, ", ")
	return p
}

// quantile estimates the time in milliseconds that a share q of the counted events did not exceed,
// as Prometheus does. bounds are in seconds. It is nil if there are no events.
func quantile(q float64, counts []uint32, bounds []float64) *float64 {
	all := 0.0
	for _, n := range counts {
		all += float64(n)
	}
	if all == 0 || len(bounds) == 0 {
		return nil
	}
	rank, low := q*all, 0.0
	for i, n := range counts {
		if i >= len(bounds) {
			break // the last bucket has no upper bound
		}
		if n > 0 && rank <= float64(n) {
			low += (bounds[i] - low) * rank / float64(n)
			break
		}
		rank, low = rank-float64(n), bounds[i]
	}
	return new(round(low * 1000))
}

// round keeps microseconds.
func round(x float64) float64 { return math.Round(x*1000) / 1000 }
