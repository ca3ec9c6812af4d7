package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// emptied checks whether a node that is being drained holds no more replicas (CLUS-4).
func (m *Mover) emptied(node uint64) func(context.Context) (bool, look, error) {
	drained := false
	return func(ctx context.Context) (bool, look, error) {
		p, err := m.Ask(ctx)
		if err != nil {
			return false, look{}, err
		}
		// A driver that does not know yet that it was replaced may report a state from before the
		// drain.
		n := p.node(node)
		leaving := n != nil && n.State != stateUp
		if drained && p.known() && !leaving {
			return false, look{}, exit.With(exit.Failure, fmt.Errorf("node %d is no longer being drained: it was returned to service", node),
				"`holdfast cluster nodes` shows the nodes")
		}
		drained = drained || leaving
		left := p.leftOn(node)
		text := left.String()
		return p.known() && leaving && left.nothing(), look{news: left.news, text: text, pace: p.pace()}, nil
	}
}

// left is what a drained node still holds.
type left struct {
	node       uint64
	partitions int
	metadata   bool
	// unknown counts the groups whose leader is unknown, and whose replicas are therefore unknown
	// too.
	unknown int
	driven  bool
	// stuck explains why no more replicas can move. It is empty if they can.
	stuck            string
	silentMS, leftMS uint64
	bytesDone, bytes uint64
	news             string
}

func (p *Placement) leftOn(node uint64) *left {
	l := &left{node: node, driven: p.known(), leftMS: p.LeftMS}
	if n := p.node(node); n != nil && n.silent() {
		l.silentMS = *n.SilentMS
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		switch {
		case slices.Contains(g.Wanted, node) || slices.Contains(g.Holds, node):
			if g.Metadata {
				l.metadata = true
			} else {
				l.partitions++
			}
			l.bytesDone += g.BytesDone
			l.bytes += g.BytesTotal
		case g.Leader == 0 || len(g.Holds) == 0:
			l.unknown++
		}
	}
	if p.full(node) && l.holds() != "" {
		l.stuck = p.tooFew(node)
	}
	l.news = fmt.Sprint(l.partitions, l.metadata, l.unknown, l.driven, l.silentMS > 0, l.stuck)
	return l
}

// tooFew explains that the other nodes are too few for all replicas.
func (p *Placement) tooFew(without uint64) string {
	others := p.usable(without)
	return fmt.Sprintf("the replication factor is %d and only %d %s available", p.Replicas, others, plural.Form(others, "other node is", "other nodes are"))
}

// holds describes the remaining replicas. It returns "" if there are none.
func (l *left) holds() string {
	var holds []string
	if l.partitions > 0 {
		holds = append(holds, plural.Of(l.partitions, "partition"))
	}
	if l.metadata {
		holds = append(holds, "the metadata group")
	}
	return strings.Join(holds, " and ")
}

func (l *left) nothing() bool { return l.partitions == 0 && !l.metadata && l.unknown == 0 }

// String returns the progress as one line.
func (l *left) String() string {
	if !l.driven {
		return fmt.Sprintf("node %d: progress unknown, the metadata leader is unreachable", l.node)
	}
	text := fmt.Sprintf("node %d: %s left", l.node, cmp.Or(l.holds(), "nothing"))
	if l.stuck != "" {
		text += fmt.Sprintf("; waiting for another node: %s (--force continues with fewer replicas, `undrain` cancels the drain)", l.stuck)
	}
	text += rest(l.bytesDone, l.bytes, l.leftMS)
	if l.unknown > 0 {
		text += fmt.Sprintf("; %s without a leader", plural.Of(l.unknown, "group"))
	}
	if l.silentMS > 0 {
		text += fmt.Sprintf("; last heartbeat %s ago", roughly(l.silentMS))
	}
	return text
}
