package attack

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/checker/report"
)

func TestDataOutOfReachMakesARunInconclusive(t *testing.T) {
	test := Test{Faults: []Fault{{Kind: "power-loss"}}}.withDefaults()
	outside := func(writes, syncs int64) disk.Usage {
		return disk.Usage{ServingWrites: 1, Files: []disk.FileUsage{{Name: "/var/db", Outside: true, Writes: writes, Syncs: syncs}}}
	}
	for want, usage := range map[string]disk.Usage{
		"":                              outside(10, 0),
		"/var/db looks like data (900 ": outside(900, 0),
		"and 1 sync, for 1000 ":         outside(1, 1),
		"no file in the data directory": {},
		"big could not be followed":     {ServingWrites: 1, Unfollowed: map[string]string{"big": "too large"}},
	} {
		requirements := newCoverage(&test, nil, []disk.Usage{usage}).describe(1000).Case.Requirements
		if want == "" {
			require.Empty(t, requirements)
			continue
		}
		require.Len(t, requirements, 1, want)
		require.Contains(t, requirements[0].Because, want)
	}
}

func TestCoverageAddsUpTheNodes(t *testing.T) {
	test := Test{Nodes: 2, Filesystem: "posix", Faults: []Fault{{Kind: "kill"}, {Kind: "power-loss"}}}.withDefaults()
	usage := func(crashes int64) disk.Usage {
		return disk.Usage{
			ServingWrites: 1, FilesTorn: 1, Files: []disk.FileUsage{{Name: "log", Writes: 5, Syncs: 4}},
			Sites: []disk.SiteUsage{{Site: disk.Site{Call: "sync", File: "log"}, Crashes: crashes}, {Site: disk.Site{Call: "remove", File: "log"}}},
		}
	}
	crashes := []cluster.Crash{{At: time.Unix(1, 0), Power: true}, {At: time.Unix(1, 0), Power: true}, {At: time.Unix(2, 0)}}
	require.Equal(t, []report.Fact{
		{Name: "crashes", Value: "1 power loss and 1 kill, at 1 of 2 call sites; they tore 2 files and undid 0 directory changes (filesystem: posix)"},
		{Name: "files", Value: "log (10 writes, 8 syncs)"},
		{Name: "never hit", Value: "remove log"},
		{Name: "not tried", Value: "the faults pause, partition, delay, wipe, corrupt, pause-client, sync-error, full-disk, clock, slow-sync, hang-sync, throttle, burst, stop, command; " +
			"a crash in the first start (none of its calls on files was chosen)"},
	}, newCoverage(&test, crashes, []disk.Usage{usage(0), usage(1)}).describe(10).Facts)
}

func TestTheNearestCrashesAreSuspected(t *testing.T) {
	harm := []string{"something"}
	crashes := []cluster.Crash{
		{At: time.Unix(10, 0), Undone: harm}, {At: time.Unix(20, 0)}, {At: time.Unix(30, 0), Node: 1}, {At: time.Unix(30, 0), Node: 2, Undone: harm},
	}
	for window, want := range map[[2]int64][]cluster.Crash{
		{5, 40}: crashes[:1], {15, 40}: crashes[1:], {15, 25}: crashes[1:2], {25, 25}: crashes[:2], {35, 35}: crashes[2:], {1, 5}: nil,
	} {
		require.Equal(t, want, suspects(crashes, time.Unix(window[0], 0), time.Unix(window[1], 0), complaint{}), window)
	}
}

func TestTheFileThatANodeComplainsAboutComesFirst(t *testing.T) {
	about := complaint{fatal: words("Failed to setup node ID"), output: words("raft: starting")}
	crashes := []cluster.Crash{
		{At: time.Unix(10, 0), Power: true, Undone: []string{
			"a has 5 bytes instead of 9", "the creation of data/raft is undone", "b has 0 bytes instead of 9", "data/node-id has 3 bytes instead of 36",
		}},
		{At: time.Unix(20, 0), Undone: []string{"c has 0 bytes instead of 9"}},
	}
	require.Equal(t, crashes, suspects(crashes, time.Unix(30, 0), time.Unix(30, 0), about))
	lines := (&system{test: &Test{}}).describeCrash(crashes[0], time.Unix(0, 0), about)
	require.Regexp(t, `^- data/node-id .*- b .*- the creation .*- a `, strings.Join(lines[1:], " "))
}
