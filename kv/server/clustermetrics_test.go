package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// scrape returns the samples of a node, by name with labels.
func scrape(t *testing.T, s *Server) map[string]float64 {
	t.Helper()
	_, body := httpGet(t, s, "/metrics")
	samples := map[string]float64{}
	for line := range strings.SplitSeq(body, "\n") {
		if at := strings.LastIndexByte(line, ' '); at > 0 && line[0] != '#' {
			value, err := strconv.ParseFloat(line[at+1:], 64)
			require.NoError(t, err, line)
			samples[line[:at]] = value
		}
	}
	return samples
}

// Exactly one node reports the state of the cluster, and it shows a partition without a leader and
// a silent node, in a cluster of either kind.
func TestOneNodeReportsTheStateOfTheCluster(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	forPartitions(t, []int{0, 3}, func(t *testing.T, partitions int) {
		c := startCluster(t, 3, func(cfg *Config) { cfg.Partitions, cfg.MetricsAddress = partitions, "127.0.0.1:0" })
		c.awaitReady(1, 2, 3)
		groups := float64(1)
		if partitions > 0 {
			groups = float64(partitions + 1)
		}
		// reports returns what the nodes report together, and who says how many nodes are up.
		reports := func() (all map[string]float64, from []env.NodeID) {
			all = map[string]float64{}
			for id, s := range c.servers {
				samples := scrape(t, s)
				require.Equal(t, float64(1), samples[`holdfast_build_info{go="`+runtime.Version()+`",version="test"}`])
				require.Less(t, samples["holdfast_disk_free_bytes"], samples["holdfast_disk_size_bytes"])
				for name, value := range samples {
					all[name] += value
				}
				if _, ok := samples[`holdfast_nodes{state="up"}`]; ok {
					from = append(from, id)
				}
			}
			return all, from
		}
		var driver env.NodeID
		eventually(t, func() bool {
			all, from := reports()
			if len(from) == 1 {
				driver = from[0]
			}
			return len(from) == 1 && all[`holdfast_partitions{phase="ok"}`] == groups && all[`holdfast_nodes{state="up"}`] == 3 &&
				all["holdfast_groups_leaderless"] == 0 && all["holdfast_groups_led"] == groups
		})

		other := driver%3 + 1
		c.kill(other)
		eventually(t, func() bool {
			all, _ := reports()
			return all[`holdfast_nodes{state="up"}`] == 2 && all[`holdfast_nodes{state="silent"}`] == 1 && all[`holdfast_partitions{phase="under-replicated"}`] == groups
		})
		c.kill(other%3 + 1)
		eventually(t, func() bool {
			all, from := reports()
			return len(from) == 0 && all["holdfast_groups_leaderless"] == groups
		})
	})
}

// MON-3: alerts and dashboard name metrics, and values of their labels, that nodes have. A new name
// in the code would silence them otherwise.
func TestAlertsAndDashboardNameWhatNodesReport(t *testing.T) {
	inVirtualTime(t, testAlertsAndDashboardNameWhatNodesReport)
}

func testAlertsAndDashboardNameWhatNodesReport(t *testing.T) {
	c, k := newCluster(t, 2), newKeyring(t)
	ownCA := t.TempDir()
	require.NoError(t, newForeignCA().WriteDir(ownCA))
	c.tune = func(cfg *Config) {
		cfg.Partitions, cfg.MetricsAddress, cfg.TLSDir = 2, "127.0.0.1:0", k.of(secure.Node, fmt.Sprint(cfg.Node))
		cfg.TLSOptional = true
		withKeyspaces(cfg)
		cfg.Etcd[1].TLSDir = ownCA
	}
	c.start(1, true)
	c.start(2, true)
	c.awaitReady(1, 2)
	etcdPut(t, c.etcdClient(1, "a", nil), putRequest("k", "v"))
	series := ""
	eventually(t, func() bool { // a busy node leaves out what takes too long
		for _, s := range c.servers {
			for name := range scrape(t, s) {
				series += name + "\n"
			}
		}
		return strings.Contains(series, "holdfast_groups_led") && strings.Contains(series, "holdfast_partitions{") && strings.Contains(series, "holdfast_disk_free_bytes") &&
			strings.Contains(series, "holdfast_keyspace_keys")
	})
	metric := regexp.MustCompile(`\b((?:holdfast|process)_[a-z_]+)(?:\{([^}]*)\})?`)
	label := regexp.MustCompile(`(\w+)=~?"([^"$]+)"`)
	for _, file := range []string{"rules.yml", "dashboard.json"} {
		content, err := os.ReadFile(filepath.Join("..", "..", "deploy", "monitoring", file))
		require.NoError(t, err)
		named := metric.FindAllStringSubmatch(strings.ReplaceAll(string(content), `\"`, `"`), -1)
		require.Greater(t, len(named), 10)
		for _, m := range named {
			require.Regexp(t, `(?m)^`+m[1]+`(\{|$)`, series, file)
			for _, l := range label.FindAllStringSubmatch(m[2], -1) {
				if l[1] != "job" {
					require.Regexp(t, `(?m)^`+m[1]+`\{.*\b`+l[1]+`="(`+l[2]+`)"`, series, "%s: %s", file, m[0])
				}
			}
		}
	}
}

// A disk that hangs costs a scrape only the disk's own metrics, and is queried by one scrape at a
// time.
func TestADiskThatHangsHidesNoOtherMetrics(t *testing.T) {
	inVirtualTime(t, testADiskThatHangsHidesNoOtherMetrics)
}

func testADiskThatHangsHidesNoOtherMetrics(t *testing.T) {
	release := make(chan struct{})
	c := &diskCollector{space: func() (uint64, uint64, error) {
		<-release
		return 1, 2, nil
	}}
	gather := func() int {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(c)
		families, err := registry.Gather()
		require.NoError(t, err)
		return len(families)
	}
	require.Zero(t, gather())
	require.Zero(t, gather())
	close(release)
	eventually(t, func() bool { return gather() == 2 })
	c.space = func() (uint64, uint64, error) { return 0, 0, errors.New("no disk") }
	eventually(t, func() bool { return !c.busy.Load() })
	require.Zero(t, gather())
}
