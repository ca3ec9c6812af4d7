package attack

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
)

// DescribeCrashes implements engine.Servers.
func (s *system) DescribeCrashes(nodes []int, origin, from, to time.Time) (lines []string) {
	complaint := s.complaintOf(nodes, to)
	tookOld := false
	for _, crash := range suspects(involving(s.Crashes(), nodes), from, to, complaint) {
		lines = append(lines, s.describeCrash(crash, origin, complaint)...)
		tookOld = tookOld || crash.TookOld
	}
	if tookOld && s.test.WriteBack == 0 {
		lines = append(lines, fmt.Sprintf("The power loss took unsynced changes from before the workload, or older than %v. "+
			"Linux usually writes them back by itself, but does not promise it. To look past this, set `writeback: %[1]v`.", disk.UsualWriteBack))
	}
	if len(lines) > 0 {
		lines = append(lines, "The cause may also be an earlier crash. The logs of the nodes describe all of them.")
	}
	return lines
}

// complaint is what nodes have printed about a failure, in the form of words. It often names the
// file that they could not read.
type complaint struct{ fatal, output string }

// complaintOf returns the output of a node that has exited at a time, or else that of the nodes up
// to that time.
func (s *system) complaintOf(nodes []int, at time.Time) complaint {
	for _, exit := range s.Exits() {
		if slices.Contains(nodes, int(exit.Node)) && exit.At.Equal(at) {
			return complaint{words(exit.Fatal), words(process.WithoutNotes(exit.Output))}
		}
	}
	var output string
	for _, id := range nodes {
		output += process.WithoutNotes(s.OutputBetween(uint64(id), time.Time{}, at)) + "\n"
	}
	return complaint{output: words(output)}
}

func (s *system) describeCrash(crash cluster.Crash, origin time.Time, complaint complaint) (lines []string) {
	when := fmt.Sprintf("At %.2f s", crash.At.Sub(origin).Seconds())
	if crash.At.Before(origin) {
		when = "In its first start"
	}
	text := fmt.Sprintf("%s, node %d was killed", when, crash.Node)
	if crash.Power {
		text = fmt.Sprintf("%s, node %d lost power (%s)", when, crash.Node, s.test.diskModel())
	}
	if crash.Site != "" {
		text += " at the call site `" + crash.Site + "`"
	}
	if _, err := os.Stat(crash.Copy); err == nil {
		text += ". Its data, as that left it, is in " + crash.Copy
	}
	lines = append(lines, text+".")
	undone := slices.SortedStableFunc(slices.Values(crash.Undone), func(a, b string) int {
		return cmp.Compare(complaint.suspicion(b), complaint.suspicion(a))
	})
	for _, change := range undone[:min(len(undone), maxShown)] {
		lines = append(lines, "- "+change)
	}
	if more := len(undone) - maxShown; more > 0 {
		lines = append(lines, fmt.Sprintf("- %d more are in the node's log", more))
	}
	return lines
}

// diskModel names the settings that decide what a power loss takes.
func (t *Test) diskModel() string {
	if t.WriteBack == 0 {
		return "filesystem: " + t.Filesystem
	}
	return fmt.Sprintf("filesystem: %s, writeback: %v", t.Filesystem, t.WriteBack)
}

// The signs that a change which a crash has undone is the cause of a failure. They add up.
const (
	namedInOutput = 1 << iota
	emptied
	namedInFatalLine
)

// suspicion ranks a sentence of Crash.Undone.
func (c complaint) suspicion(undone string) (signs int) {
	const shortestName = 4 // Shorter ones, such as "log" and "db", are in any output.
	for _, file := range disk.FilesOf(undone) {
		name := words(path.Base(file))
		if len(strings.TrimSpace(name)) < shortestName {
			continue
		}
		if strings.Contains(c.output, name) {
			signs |= namedInOutput
		}
		if strings.Contains(c.fatal, name) {
			signs |= namedInFatalLine
		}
	}
	if disk.Emptied(undone) {
		signs |= emptied
	}
	return signs
}

// words returns the words of a text in lower case, each between spaces. The file node-id thus
// matches a message about the "node ID".
func words(text string) string {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return " " + strings.Join(strings.FieldsFunc(strings.ToLower(text), separates), " ") + " "
}

// involving returns the crashes of some nodes.
func involving(crashes []cluster.Crash, nodes []int) []cluster.Crash {
	return slices.DeleteFunc(crashes, func(c cluster.Crash) bool { return !slices.Contains(nodes, int(c.Node)) })
}

// suspects returns the first crash between two times, or else the last one before them. If that has
// undone nothing, or nothing that the fatal line names, the nearest one that has is added, since
// recovery may have been the victim. Nodes that lost power together count as one crash.
func suspects(crashes []cluster.Crash, from, to time.Time, complaint complaint) []cluster.Crash {
	near := slices.DeleteFunc(slices.Clone(crashes), func(c cluster.Crash) bool { return c.At.Before(from) || c.At.After(to) })
	if len(near) == 0 {
		near = slices.DeleteFunc(slices.Clone(crashes), func(c cluster.Crash) bool { return c.At.After(to) })
		slices.Reverse(near)
	}
	if len(near) == 0 {
		return nil
	}
	harmful := slices.IndexFunc(near, func(c cluster.Crash) bool {
		return slices.ContainsFunc(c.Undone, func(undone string) bool { return complaint.suspicion(undone) >= namedInFatalLine })
	})
	if harmful < 0 {
		harmful = max(0, slices.IndexFunc(near, func(c cluster.Crash) bool { return len(c.Undone) > 0 }))
	}
	return slices.DeleteFunc(slices.Clone(crashes), func(c cluster.Crash) bool { return !c.At.Equal(near[0].At) && !c.At.Equal(near[harmful].At) })
}
