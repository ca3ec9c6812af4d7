package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Progress describes how far the placement is from its target. It is the output of `cluster
// rebalance`.
type Progress struct {
	// AtRest is set if all partitions, and the metadata group, are on their target nodes.
	AtRest bool `json:"at_rest"`
	// Phases counts the partitions of each phase.
	Phases map[string]int `json:"phases"`
	// Metadata is the phase of the metadata group.
	Metadata string `json:"metadata"`
	// Copies is the number of replicas to create.
	Copies     int    `json:"copies_left"`
	BytesDone  uint64 `json:"bytes_done"`
	BytesTotal uint64 `json:"bytes_total"`
	// LeftMS estimates the remaining milliseconds, 0 if unknown.
	LeftMS uint64 `json:"left_ms,omitempty"`
}

var (
	phaseOK       = placement.PhaseOK.String()
	phaseSwapping = placement.PhaseSwapping.String()
)

// phases lists all phases, most severe first.
var phases = []string{
	placement.PhaseUnavailable.String(), placement.PhaseUnderReplicated.String(), placement.PhaseUnknown.String(),
	placement.PhaseCreating.String(), placement.PhaseAdding.String(), placement.PhaseCatchingUp.String(),
	phaseSwapping, placement.PhaseCleaning.String(), placement.PhaseWaiting.String(), phaseOK,
}

// Progress sums up the placement.
func (p *Placement) Progress() Progress {
	out := Progress{Phases: map[string]int{}, LeftMS: p.LeftMS}
	inPlace := 0
	for i := range p.Groups {
		g := &p.Groups[i]
		if g.Metadata {
			out.Metadata = g.Phase
		} else {
			out.Phases[g.Phase]++
		}
		if p.inPlace(g) {
			inPlace++
		}
		out.Copies += int(g.Copies)
		out.BytesDone += g.BytesDone
		out.BytesTotal += g.BytesTotal
	}
	if missing := p.unplaced(); missing > 0 {
		out.Phases[placement.PhaseCreating.String()] += missing
	}
	out.AtRest = p.known() && inPlace == int(p.Partitions)+1
	return out
}

// unplaced counts the partitions of a new cluster that are not in the table yet, and so are missing
// from Groups.
func (p *Placement) unplaced() int {
	missing := int(p.Partitions)
	for i := range p.Groups {
		if !p.Groups[i].Metadata {
			missing--
		}
	}
	return missing
}

// inPlace reports whether a group is on its target nodes. A replica that lags or is briefly
// unresponsive does not cause a move.
func (p *Placement) inPlace(g *PlacedGroup) bool {
	if g.Phase != placement.PhaseUnderReplicated.String() || len(g.Behind) == 0 {
		return g.Phase == phaseOK
	}
	return len(g.Holds) == len(g.Wanted) && (g.Metadata || len(g.Wanted) >= int(p.Replicas)) && !slices.ContainsFunc(g.Wanted, func(id uint64) bool {
		n := p.node(id)
		return n == nil || n.Dead || !slices.Contains(g.Holds, id)
	})
}

// exhausted reports whether nothing more can move because there are too few nodes for all replicas.
func (p *Placement) exhausted() bool {
	if !p.known() || p.usable(0) >= int(p.Replicas) {
		return false
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		missing := slices.ContainsFunc(g.Wanted, func(id uint64) bool {
			n := p.node(id)
			return n == nil || !n.usable() || !slices.Contains(g.Holds, id)
		})
		if g.Phase != phaseOK && (g.Phase != placement.PhaseUnderReplicated.String() || missing || len(g.Holds) != len(g.Wanted)) {
			return false
		}
	}
	return true
}

// swapping reports whether any group is changing its voters.
func (g *Progress) swapping() bool {
	return g.Phases[phaseSwapping] > 0 || g.Metadata == phaseSwapping
}

// counts is the number of partitions in each phase.
func (g *Progress) counts() string {
	var parts []string
	for _, phase := range slices.Backward(phases) {
		if n := g.Phases[phase]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, phase))
		}
	}
	return strings.Join(parts, ", ")
}

// String returns the progress as one line.
func (g *Progress) String() string {
	if g.Metadata == "" {
		return "progress unknown"
	}
	text := "partitions: " + g.counts()
	if g.Metadata != phaseOK {
		text += "; metadata group: " + g.Metadata
	}
	if g.AtRest {
		return text + "; no partitions are moving"
	}
	return text + g.rest()
}

// moving describes the remaining moves. It returns "none" if nothing moves, and "" if there is
// nothing to report.
func (g *Progress) moving() string {
	if g.AtRest {
		return "none"
	}
	return strings.TrimPrefix(g.rest(), "; ")
}

// rest describes the remaining work.
func (g *Progress) rest() string {
	text := ""
	if g.Copies > 0 {
		text += "; " + plural.Of(g.Copies, "replica") + " to create"
	}
	return text + rest(g.BytesDone, g.BytesTotal, g.LeftMS)
}

func rest(bytesDone, bytes, leftMS uint64) (text string) {
	if bytes > 0 {
		text += fmt.Sprintf("; %s transferred", sizes(bytesDone, bytes))
	}
	if leftMS > 0 {
		text += fmt.Sprintf("; about %s left", roughly(leftMS))
	}
	return text
}

// PrintProgress writes the progress.
func (p *Placement) PrintProgress(w io.Writer) error {
	g := p.Progress()
	_, err := fmt.Fprintln(w, g.String())
	return err
}

// sizes formats two sizes as "X of Y".
func sizes(done, total uint64) string {
	return fmt.Sprintf("%s of %s", style.Size(done), style.Size(total))
}

// roughly formats a number of milliseconds, rounded for display.
func roughly(ms uint64) string {
	d, unit := time.Duration(ms)*time.Millisecond, time.Second
	switch {
	case d >= time.Hour:
		unit = time.Minute
	case d >= time.Minute:
		unit = 10 * time.Second
	}
	text := max(d.Round(unit), time.Second).String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}
