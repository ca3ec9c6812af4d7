package monitoring

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/stretchr/testify/require"
)

var (
	promQL = parser.NewParser(parser.Options{})
	silent = slog.New(slog.NewTextHandler(io.Discard, nil))
)

// alerts are the rules of rules.yml.
func alerts(t *testing.T) (all []rulefmt.Rule) {
	file, errs := rulefmt.ParseFile("rules.yml", false, model.UTF8Validation, promQL, silent)
	require.Empty(t, errs)
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	require.NotEmpty(t, all)
	return all
}

// MON-1: each alert says what is wrong, how bad that is, and what to do.
func TestEachAlertSaysWhatToDo(t *testing.T) {
	for _, r := range alerts(t) {
		require.True(t, strings.HasPrefix(r.Alert, "Holdfast"), "%q", r.Alert)
		require.Contains(t, []string{"critical", "warning"}, r.Labels["severity"], r.Alert)
		require.NotEmpty(t, r.Annotations["summary"], r.Alert)
		require.NotEmpty(t, r.Annotations["description"], r.Alert)
		require.FileExists(t, "../../"+r.Annotations["runbook"], r.Alert)
	}
}

// healthy are the samples of a cluster without problems, one a minute. Node a drives the placement.
const healthy = `
	up{job="holdfast",instance="a"} 1x200
	up{job="holdfast",instance="b"} 1x200
	holdfast_partitions{job="holdfast",instance="a",phase="ok"} 17x200
	holdfast_partitions{job="holdfast",instance="a",phase="unavailable"} 0x200
	holdfast_partitions{job="holdfast",instance="a",phase="under-replicated"} 0x200
	holdfast_nodes{job="holdfast",instance="a",state="up"} 3x200
	holdfast_nodes{job="holdfast",instance="a",state="silent"} 0x200
	holdfast_nodes{job="holdfast",instance="a",state="dead"} 0x200
	holdfast_groups_leaderless{job="holdfast",instance="a"} 0x200
	holdfast_groups_leaderless{job="holdfast",instance="b"} 0x200
	holdfast_disk_free_bytes{job="holdfast",instance="a"} 500e9-1e6x200
	holdfast_disk_size_bytes{job="holdfast",instance="a"} 1e12x200
	holdfast_job_seconds_bucket{job="holdfast",instance="a",lane="wal",le="0.02"} 0+990x200
	holdfast_job_seconds_bucket{job="holdfast",instance="a",lane="wal",le="0.04"} 0+1000x200
	holdfast_job_seconds_bucket{job="holdfast",instance="a",lane="wal",le="0.08"} 0+1000x200
	holdfast_job_seconds_bucket{job="holdfast",instance="a",lane="wal",le="+Inf"} 0+1000x200
	holdfast_responses_total{job="holdfast",instance="a",code="OK"} 0+60000x200
	holdfast_responses_total{job="holdfast",instance="a",code="OUTCOME_UNKNOWN"} 0+10x200
	holdfast_insecure{job="holdfast",instance="a"} 0x200
	holdfast_certificate_expiry_seconds{job="holdfast",instance="a"} 1e9x200
	holdfast_keyspace_size_bytes{job="holdfast",instance="a",keyspace="pg"} 790x200
	holdfast_keyspace_quota_bytes{job="holdfast",instance="a",keyspace="pg"} 1000x200
	holdfast_keyspace_full{job="holdfast",instance="a",keyspace="pg"} 0x200
	holdfast_keyspace_loading{job="holdfast",instance="a",keyspace="pg"} 0x200
	holdfast_keyspace_ports_refusing{job="holdfast",instance="a",keyspace="pg"} 0x200
	holdfast_keyspace_size_bytes{job="holdfast",instance="a",keyspace="unlimited"} 1e9x200
	holdfast_keyspace_quota_bytes{job="holdfast",instance="a",keyspace="unlimited"} 0x200
`

// samples returns those of healthy with some series replaced: the line that begins like one of
// these lines, up to the space. A new series is added.
func samples(changes string) string {
	lines := strings.Split(strings.TrimSpace(healthy), "\n")
	for change := range strings.Lines(changes) {
		change = strings.TrimSpace(change)
		if change == "" {
			continue
		}
		series, _, _ := strings.Cut(change, " ")
		i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), series+" ") })
		if i < 0 {
			lines = append(lines, change)
		} else {
			lines[i] = change
		}
	}
	return strings.Join(lines, "\n")
}

// firing evaluates the rules each minute, and returns the names of those that fire.
func firing(t *testing.T, input string) (minutes [][]string) {
	data, rules := parse(t, input), alerts(t)
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e6, Timeout: time.Hour, Parser: promQL})
	defer engine.Close()
	// since has when the alerts of a rule began, by their labels.
	since := map[string]map[string]time.Duration{}
	for at := time.Duration(0); at <= 200*time.Minute; at += time.Minute {
		var names []string
		for _, r := range rules {
			query, err := engine.NewInstantQuery(t.Context(), data, nil, r.Expr, time.Unix(0, 0).Add(at))
			require.NoError(t, err)
			found, err := query.Exec(t.Context()).Vector()
			require.NoError(t, err)
			active := map[string]time.Duration{}
			for _, sample := range found {
				labels := sample.Metric.String()
				began, known := since[r.Alert][labels]
				if !known {
					began = at
				}
				active[labels] = began
				if at-began >= time.Duration(r.For) {
					names = append(names, r.Alert)
				}
			}
			since[r.Alert] = active
			query.Close()
		}
		minutes = append(minutes, names)
	}
	return minutes
}

// MON-1: each alert fires when it should, not earlier, and no other fires with it.
func TestAlertsFireWhenTheyShould(t *testing.T) {
	const job = `{job="holdfast",instance="a",`
	const pg = job + `keyspace="pg"} `
	tested := map[string]bool{}
	for _, test := range []struct {
		name, changes string
		// from is the minute in which alert fires first; it must fire in the following ones up to
		// until, and never again. Nothing else may fire.
		alert       string
		from, until int
	}{
		{name: "a healthy cluster", changes: ""},
		{"a partition without a leader", "holdfast_partitions" + job + `phase="unavailable"} 0x99 1x20 0x80`, "HoldfastPartitionUnavailable", 101, 120},
		{"a change of leaders", "holdfast_partitions" + job + `phase="unavailable"} 0x99 1 0x99`, "", 0, 0},
		{"an isolated node", `holdfast_groups_leaderless{job="holdfast",instance="b"} 0x99 5x100`, "", 0, 0},
		{"no leaders, and no driver", "holdfast_groups_leaderless" + job[:len(job)-1] + "} 0x99 5x2 0x97\n" + driverless(100, 3), "HoldfastPartitionUnavailable", 101, 102},
		{"no driver", driverless(100, 20), "HoldfastNoDriver", 105, 119},
		{"a driver that changes", driverless(100, 1) + "\n" + `holdfast_partitions{job="holdfast",instance="b",phase="ok"} _x100 17x99`, "", 0, 0},
		{"a silent node that dies", "holdfast_nodes" + job + `state="silent"} 0x99 1x4 0x95` + "\nholdfast_nodes" + job + `state="dead"} 0x104 1x15 0x80`, "HoldfastNodeDown", 115, 120},
		{"an interrupted restore", "holdfast_groups_restoring" + job[:len(job)-1] + "} 0x99 4x19 0x80", "HoldfastRestoreUnfinished", 115, 119},
		{"a restart", "holdfast_nodes" + job + `state="silent"} 0x99 1x9 0x90`, "", 0, 0},
		{"too few replicas", "holdfast_partitions" + job + `phase="under-replicated"} 0x99 3x19 0x80`, "HoldfastUnderReplicated", 115, 119},
		{"a disk that fills", "holdfast_disk_free_bytes" + job[:len(job)-1] + "} 500e9x99 500e9-3e9x100", "HoldfastDiskFull", 143, 200},
		{"a full disk", "holdfast_disk_free_bytes" + job[:len(job)-1] + "} 500e9 40e9x199", "HoldfastDiskFull", 11, 200},
		{"a keyspace that grows", "holdfast_keyspace_size_bytes" + pg + "790x99 800x100", "HoldfastKeyspaceNearlyFull", 110, 200},
		{"a full keyspace", "holdfast_keyspace_size_bytes" + pg + "790x99 1000x100\nholdfast_keyspace_full" + pg + "0x99 1x100", "HoldfastKeyspaceFull", 101, 200},
		{"an interrupted import", "holdfast_keyspace_loading" + pg + "0x99 1x19 0x80", "HoldfastKeyspaceClosed", 115, 119},
		{"a mistyped keyspace", "holdfast_keyspace_ports_refusing" + pg + "0x99 1x100", "HoldfastKeyspacePortRefuses", 105, 200},
		{"a slow disk", "holdfast_job_seconds_bucket" + job + `lane="wal",le="0.02"} 0+900x200` + "\nholdfast_job_seconds_bucket" + job + `lane="wal",le="0.04"} 0+900x200`, "HoldfastSlowDisk", 11, 200},
		{"a node below its reserve", "holdfast_node_problem" + job + `cause="disk",state="full"} 0x99 1x100`, "HoldfastNodeFull", 101, 200},
		{"a damaged node", "holdfast_node_problem" + job + `cause="disk",state="damaged"} 0x99 1x100`, "HoldfastNodeDamaged", 101, 200},
		{"a leader that cannot commit", "holdfast_groups_stuck" + job[:len(job)-1] + "} 0x99 1x100", "HoldfastPartitionUnavailable", 101, 200},
		{"an unreadable revocation list", "holdfast_node_problem" + job + `cause="certificate",state="misconfigured"} 0x99 1x100`, "HoldfastNodeMisconfigured", 105, 200},
		{"a stalled node", "holdfast_node_problem" + job + `cause="disk",state="stalled"} 0x99 1x100`, "HoldfastNodeStalled", 101, 200},
		{"an overloaded node", "holdfast_node_problem" + job + `cause="writes",state="overloaded"} 0x99 1x100`, "HoldfastNodeOverloaded", 105, 200},
		{"unknown outcomes", "holdfast_responses_total" + job + `code="OUTCOME_UNKNOWN"} 0+100x200`, "HoldfastUnknownOutcomes", 6, 200},
		{"an old certificate", "holdfast_certificate_expiry_seconds" + job[:len(job)-1] + "} 2598000x200", "HoldfastCertificateEnds", 111, 200}, // 30 days and 100 minutes
		{"an open node", "holdfast_insecure" + job[:len(job)-1] + "} 0x99 1x100", "HoldfastOpenToEverybody", 110, 200},
	} {
		t.Run(test.name, func(t *testing.T) {
			tested[test.alert] = true
			var first, last int
			for minute, names := range firing(t, samples(test.changes)) {
				for _, name := range names {
					require.Equal(t, test.alert, name, "minute %d", minute)
				}
				if len(names) > 0 {
					if first == 0 {
						first = minute
					}
					last = minute
				}
			}
			require.Equal(t, []int{test.from, test.until}, []int{first, last})
		})
	}
	for _, r := range alerts(t) {
		require.True(t, tested[r.Alert], "no test has %s fire", r.Alert)
	}
}

// driverless has node a not drive the placement for some minutes.
func driverless(from, minutes int) string {
	var lines []string
	for phase, n := range map[string]int{"ok": 17, "unavailable": 0, "under-replicated": 0} {
		lines = append(lines, fmt.Sprintf(`holdfast_partitions{job="holdfast",instance="a",phase="%s"} %dx%d stale _x%d %dx%d`,
			phase, n, from-1, minutes-1, n, 200-from-minutes))
	}
	return strings.Join(lines, "\n")
}
