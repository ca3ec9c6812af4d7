package attack

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// The counters of crashes in the evidence.
const (
	counterPowerLosses = "power losses"
	counterRejoins     = "rejoins"
	counterKills       = "kills"
	counterComplete    = "power losses that could reach all data"
)

// maxShown is the number of files or sites that the summary of a run names.
const maxShown = 6

// coverage is what the nodes of a run have seen together.
type coverage struct {
	test *Test
	disk.Usage
	// powerLosses and kills include firstCrashes, which are those of a first start.
	powerLosses, kills, firstCrashes int
}

// Coverage implements engine.Servers.
func (s *system) Coverage(writes int) engine.Coverage {
	var usages []disk.Usage
	if s.test.diskOptions() != nil {
		for _, id := range s.Members() {
			usages = append(usages, s.Usage(id))
		}
	}
	seen := newCoverage(s.test, s.Crashes(), usages)
	seen.firstCrashes = s.firstCrashes
	out := seen.describe(writes)
	if restarts, rejoins := s.Rejoins(); s.test.Nodes > 1 && restarts > 0 {
		out.Case.Evidence.Add(counterRejoins, int64(rejoins))
		out.Facts = slices.Insert(out.Facts, 0, report.Fact{Name: "rejoins", Value: s.describeRejoins(restarts, rejoins)})
	}
	return out
}

func (s *system) describeRejoins(restarts, rejoins int) string {
	text := fmt.Sprintf("%d of %s led to an answer for a client of that node", rejoins, plural.Of(restarts, "restart"))
	serving := s.Serving()
	for _, id := range s.Members()[:min(s.test.Nodes, s.test.Clients)] {
		if !slices.Contains(serving, id) {
			text += fmt.Sprintf("; node %d never came back", id)
		}
	}
	return text
}

func newCoverage(t *Test, crashes []cluster.Crash, usages []disk.Usage) *coverage {
	c := &coverage{test: t, Usage: disk.Usage{Unfollowed: map[string]string{}}}
	for i, crash := range crashes {
		if !crash.Power {
			c.kills++
		} else if i == 0 || !crash.At.Equal(crashes[i-1].At) {
			c.powerLosses++
		}
	}
	files, sites := map[string]disk.FileUsage{}, map[disk.Site]disk.SiteUsage{}
	for _, u := range usages {
		c.ServingWrites, c.FilesTorn, c.NamesUndone = c.ServingWrites+u.ServingWrites, c.FilesTorn+u.FilesTorn, c.NamesUndone+u.NamesUndone
		maps.Copy(c.Unfollowed, u.Unfollowed)
		for _, f := range u.Files {
			f.Writes, f.Syncs = f.Writes+files[f.Name].Writes, f.Syncs+files[f.Name].Syncs
			if f.Writes+f.Syncs > 0 {
				files[f.Name] = f
			}
		}
		for _, s := range u.Sites {
			s.Calls, s.Crashes = s.Calls+sites[s.Site].Calls, s.Crashes+sites[s.Site].Crashes
			sites[s.Site] = s
		}
	}
	// The busiest files and sites come first.
	c.Files = slices.SortedFunc(maps.Values(files), func(a, b disk.FileUsage) int {
		return cmp.Or(cmp.Compare(b.Writes+b.Syncs, a.Writes+a.Syncs), cmp.Compare(a.Name, b.Name))
	})
	c.Sites = slices.SortedFunc(maps.Values(sites), func(a, b disk.SiteUsage) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.String(), b.String()))
	})
	return c
}

func (c *coverage) describe(writes int) (out engine.Coverage) {
	out.Case.Evidence.Add(counterPowerLosses, int64(c.powerLosses))
	out.Case.Evidence.Add(counterKills, int64(c.kills))
	for _, doubt := range c.doubts(writes) {
		out.Case.Requirements = append(out.Case.Requirements, verdict.Requirement{Counter: counterComplete, Because: doubt})
	}
	files, sites := report.Section{Title: "Files"}, report.Section{Title: "Call sites"}
	var busiest, missed []string
	for _, f := range c.Files {
		counts := plural.Of(int(f.Writes), "write") + ", " + plural.Of(int(f.Syncs), "sync")
		files.Facts, busiest = append(files.Facts, report.Fact{Name: f.Name, Value: counts}), append(busiest, f.Name+" ("+counts+")")
		out.Case.Evidence.Add("writes to "+f.Name, f.Writes)
		out.Case.Evidence.Add("syncs of "+f.Name, f.Syncs)
	}
	for _, s := range c.Sites {
		sites.Facts = append(sites.Facts, report.Fact{Name: s.String(), Value: fmt.Sprintf("%s; crashed there: %d", plural.Of(int(s.Calls), "call"), s.Crashes)})
		if s.Crashes == 0 {
			missed = append(missed, s.String())
		}
	}
	for _, fact := range []report.Fact{
		{Name: "crashes", Value: c.describeCrashes(len(c.Sites) - len(missed))},
		{Name: "files", Value: firstOf(busiest)},
		{Name: "never hit", Value: firstOf(missed)},
		{Name: "not tried", Value: strings.Join(c.untried(), "; ")},
	} {
		if fact.Value != "" {
			out.Facts = append(out.Facts, fact)
		}
	}
	out.Details = slices.DeleteFunc([]report.Section{files, sites}, func(s report.Section) bool { return len(s.Facts) == 0 })
	return out
}

func firstOf(list []string) string {
	if more := len(list) - maxShown; more > 1 {
		return fmt.Sprintf("%s, and %d more in the report", strings.Join(list[:maxShown], ", "), more)
	}
	return strings.Join(list, ", ")
}

func (c *coverage) describeCrashes(sitesHit int) string {
	text := fmt.Sprintf("%d power losses and %s", c.powerLosses, plural.Of(c.kills, "kill"))
	if c.powerLosses == 1 {
		text = "1 power loss and " + plural.Of(c.kills, "kill")
	}
	if len(c.Sites) > 0 {
		text += fmt.Sprintf(", at %d of %s", sitesHit, plural.Of(len(c.Sites), "call site"))
	}
	if c.firstCrashes > 0 {
		text += fmt.Sprintf(", %d of them in a first start", c.firstCrashes)
	}
	if c.powerLosses > 0 {
		text += fmt.Sprintf("; they tore %s and undid %s (%s)",
			plural.Of(int(c.FilesTorn), "file"), plural.Of(int(c.NamesUndone), "directory change"), c.test.diskModel())
	}
	return text
}

// doubts returns the reasons to think that the power losses have missed some of the data.
func (c *coverage) doubts(writes int) (doubts []string) {
	if !c.test.losesPower() {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Unfollowed)) {
		doubts = append(doubts, fmt.Sprintf("%s could not be followed, and counted as synced: %s", name, c.Unfollowed[name]))
	}
	const advice = "A power loss only reaches {dir}, so let the server keep its files there"
	for _, f := range c.Files {
		// A server that writes several times for each acknowledgment, or once for several, still
		// comes near their number.
		if f.Outside && (f.Syncs > 0 || writes > 0 && f.Writes > int64(writes)/4) {
			doubts = append(doubts, fmt.Sprintf("%s looks like data (%s and %s, for %s). %s", f.Name,
				plural.Of(int(f.Writes), "write"), plural.Of(int(f.Syncs), "sync"), plural.Of(writes, "acknowledged write"), advice))
		}
	}
	if len(doubts) == 0 && c.ServingWrites == 0 && writes > 0 {
		doubts = append(doubts, "no file in the data directory changed while the nodes served. "+advice)
	}
	return doubts
}

// untried returns what another test could add.
func (c *coverage) untried() (all []string) {
	t := c.test
	var kinds []string
	for _, k := range nemesis.Kinds() {
		if applies := t.Nodes > 1 || k != nemesis.Partition && k != nemesis.Wipe && k != nemesis.Corrupt; applies && !t.lists(k) {
			kinds = append(kinds, string(k))
		}
	}
	if len(kinds) > 0 {
		all = append(all, "the faults "+strings.Join(kinds, ", "))
	}
	if t.Clients < t.Nodes {
		all = append(all, fmt.Sprintf("requests to the nodes after node %d, which have no clients", t.Clients))
	}
	if c.powerLosses+c.kills > 0 && c.firstCrashes == 0 {
		all = append(all, fmt.Sprintf("a crash in the first start (%s)", cmp.Or(t.firstStartObstacle(), "none of its calls on files was chosen")))
	}
	if c.powerLosses == 0 {
		return all
	}
	if t.WriteBack != 0 {
		all = append(all, fmt.Sprintf("losing changes from before the workload, or older than %v (remove writeback)", t.WriteBack))
	}
	if t.Filesystem == string(disk.Untorn) {
		all = append(all, "torn writes (`filesystem: ext4`)")
	}
	if t.Filesystem != string(disk.POSIX) {
		all = append(all, "losing the name of a synced file, and reordering directory changes (`filesystem: posix`)")
	}
	if !slices.ContainsFunc(c.Sites, func(s disk.SiteUsage) bool { return !s.Starting && (s.Call == "remove" || s.Call == "rename") }) {
		all = append(all, "compactions that replace files, since none occurred (lower the server's thresholds if it has them)")
	}
	return all
}
