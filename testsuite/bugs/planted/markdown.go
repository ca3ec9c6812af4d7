package planted

import (
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// unplanted explains which known bugs cannot exist in this design.
//
//go:embed unplanted.md
var unplanted string

// WriteMarkdown writes the scoreboard.
func WriteMarkdown(w io.Writer, scores []*Score) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# Scoreboard of planted bugs\n\n"+
		"Each bug is planted into the production code, and "+
		"simulation seeds are run until an oracle fires. Seeds, simulated time and CPU time are those needed until then, "+
		"median / worst over independent ranges of seeds, on one core. \"Needs\" are the classes of faults without which the bug was not found, \"from outside\" "+
		"is what found it when the oracles that look into nodes were mute. Bugs marked (sharded) are hunted in clusters with partitions.\n\n"+
		"The expected oracles and tests %s.\n\n", Summary(scores))
	b.WriteString("| mutant | bug | origin | result | oracle that fired | seeds | simulated | CPU | needs | from outside |\n")
	b.WriteString("|---|---|---|---|---|---|---|---|---|---|\n")
	for _, s := range scores {
		needs, outside := s.takes()
		fmt.Fprintf(&b, "| %s | %s (%s) | %s | %s | %s | %s | %s | %s |\n",
			s.Mutant.ID+mark(s.Mutant), s.Mutant.Title, s.Mutant.Source, s.Mutant.Origin, s.Status(), strings.Join(s.Fired(), ", "),
			s.effort(), needs, outside)
	}
	writeAblation(&b, scores)
	b.WriteString(unplanted)
	_, err := io.WriteString(w, b.String())
	return err
}

// effort returns the columns that say how long a search from nothing took.
func (s *Score) effort() string {
	if len(s.Hunts) == 0 {
		return "– | – | –"
	}
	sm, sw := s.Seeds()
	vm, vw := s.Virtual()
	cm, cw := s.CPU()
	return fmt.Sprintf("%.0f / %.0f | %s / %s | %s / %s", sm, sw, short(vm), short(vw), short(cm), short(cw))
}

// takes returns the needed classes of faults, and what finds the mutant from outside.
func (s *Score) takes() (needs, outside string) {
	a := s.ablation()
	if a == nil {
		return "", ""
	}
	var classes []string
	for _, c := range a.Needs {
		classes = append(classes, string(c))
	}
	outside = "no"
	if a.Outside != "" {
		outside = "`" + a.Outside + "`"
	}
	return strings.Join(classes, ", "), outside
}

func mark(m *Mutant) string {
	switch {
	case m.Testbed != Simulation:
		return " (" + string(m.Testbed) + ")"
	case m.Sharded:
		return " (sharded)"
	default:
		return ""
	}
}

// Fired lists the fingerprints that were seen, each once, or the directed test.
func (s *Score) Fired() []string {
	if s.Directed {
		return []string{"`" + s.Mutant.Directed.Run + "` in " + s.Mutant.Directed.Package}
	}
	if s.Replayed != nil {
		return []string{"`" + s.Replayed.Found.Fingerprint + "`"}
	}
	var list []string
	for _, h := range s.Hunts {
		if h.Found == nil {
			continue
		}
		name := "`" + h.Found.Fingerprint + "`"
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

func short(d time.Duration) string {
	if d >= time.Minute {
		return d.Round(time.Second).String()
	}
	return d.Round(10 * time.Millisecond).String()
}
