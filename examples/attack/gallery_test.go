package gallery

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// exhibit is one file of the gallery.
type exhibit struct {
	name string
	// finding is a regular expression for the fingerprint of the expected violation, followed by
	// its message. It is empty for a file that must pass.
	finding  string
	programs []string
}

var (
	redis       = []string{"redis-server", "redis-cli", "redis-check-aof"}
	nats        = []string{"nats-server", "attack-nats"}
	etcd        = []string{"etcd"}
	postgres    = []string{"initdb", "postgres", "psql", "pg_basebackup", "attack-sql"}
	oldPostgres = []string{"initdb-12.3", "postgres-12.3", "psql", "attack-sql"}
	oldEtcd     = []string{"etcd-3.5.2", "etcdctl"}
	newEtcd     = []string{"etcd-3.7.4", "etcdctl"}
	mariadb     = []string{"mariadbd", "mariadb", "attack-sql"}
	galera      = []string{"mariadbd", "mariadb", "attack-sql", "rsync", "lsof"}
	raft        = []string{"attack-raft"}
	rabbitmq    = []string{"rabbitmq-server", "rabbitmqctl", "attack-rabbitmq"}
	consul      = []string{"consul"}
	embedded    = []string{"attack-embedded"}
)

var exhibits = []exhibit{
	{"redis-sentinel", "durability/lost-writes", redis},
	{"redis-sentinel-control", "", redis},
	{"redis-everysec", "durability/lost-writes", redis},
	{"redis-everysec-control", "", redis},
	{"redis-queue", "durability/lost-writes", redis},
	{"redis-queue-control", "", redis},
	{"redis-register", "durability/lost-writes", redis},
	{"redis-register-control", "", redis},
	{"redis-tail", "process/died.*Bad file format", redis},
	{"redis-tail-control", "", redis},
	{"redis-cluster", "durability/lost-writes", redis},
	{"redis-cluster-control", "", redis},
	{"nats-directory", "durability/lost-writes", nats},
	{"nats-sync", "durability/lost-writes", nats},
	{"nats-sync-control", "", nats},
	{"rabbitmq-boot", "process/died.*BOOT FAILED", rabbitmq},
	{"rabbitmq-boot-control", "", rabbitmq},
	{"consul-id", "process/died.*node ID", consul},
	{"consul-id-control", "", consul},
	{"etcd-directory", "durability/lost-writes", etcd},
	{"etcd-reads", "linearizability/", etcd},
	{"etcd-reads-control", "", etcd},
	{"etcd-mutex", "mutual-exclusion/two-holders", etcd},
	{"etcd-mutex-control", "", etcd},
	{"etcd-burst", "", etcd},
	{"etcd-defrag", "replicas/diverged", oldEtcd},
	{"etcd-defrag-control", "", newEtcd},
	{"etcd-watch", "etcd/watch/went-back", etcd},
	{"etcd-watch-control", "", newEtcd},
	{"etcd-leases", "etcd/lease/ended-early", etcd},
	{"etcd-leases-control", "", []string{"holdfast"}},
	{"etcd-deletion", "etcd/watch/missed-deletion", etcd},
	{"etcd-deletion-control", "", newEtcd},
	{"etcd-txn", "replicas/diverged|failed-write-seen", etcd},
	{"etcd-txn-control", "", newEtcd},
	{"etcd-members", "", newEtcd},
	{"raft-barrier", "linearizability/", raft},
	{"raft-barrier-control", "", raft},
	{"galera-crash", "durability/lost-writes", galera},
	{"galera-crash-control", "", galera},
	{"galera-reads", "linearizability/set", galera},
	{"galera-reads-control", "", galera},
	{"mariadb-updates", "snapshot-isolation/", mariadb},
	{"mariadb-updates-control", "", mariadb},
	{"postgres-serializable", "serializable/G2", oldPostgres},
	{"postgres-serializable-control", "", postgres},
	{"postgres-standby", "linearizability/set", postgres},
	{"postgres-standby-control", "", postgres},
	{"postgres-commit", "durability/lost-writes", postgres},
	{"postgres-commit-control", "", postgres},
	{"postgres-skew", "serializable/G2", postgres},
	{"postgres-skew-control", "", postgres},
	{"sqlite-journal", "durability/lost-writes", embedded},
	{"sqlite-journal-control", "", embedded},
	{"bbolt-directory", "durability/lost-writes", embedded},
	{"bbolt-directory-control", "", embedded},
	{"bbolt-reads", "linearizability/read-then-lost", embedded},
	{"bbolt-reads-control", "", embedded},
	{"pebble-reads", "linearizability/read-then-lost", embedded},
	{"pebble-reads-control", "", embedded},
	{"goleveldb-manifest", "process/(died|first-start).*manifest corrupted", embedded},
	{"badger-empty", "process/(died|first-start).*Create a new file", embedded},
	{"badger-directory", "process/(died|first-start).*file does not exist for table", embedded},
	{"holdfast-set", "", []string{"holdfast"}},
	{"holdfast-register", "", []string{"holdfast"}},
	{"holdfast-burst", "", []string{"holdfast"}},
	{"holdfast-etcd", "", []string{"holdfast"}},
	{"holdfast-watch", "", []string{"holdfast", "etcdctl"}},
	{"holdfast-lock", "", []string{"holdfast"}},
}

// unavoidable lists the findings that have no control, because no setting avoids them.
var unavoidable = []string{"nats-directory", "etcd-directory", "goleveldb-manifest", "badger-empty", "badger-directory"}

// EXHIBIT-3.
func TestEveryFileIsListedAndLoads(t *testing.T) {
	files, err := filepath.Glob("*.yaml")
	require.NoError(t, err)
	var listed []string
	for _, e := range exhibits {
		listed = append(listed, e.name+".yaml")
		_, err := attack.Load(e.name + ".yaml")
		require.NoError(t, err)
		if e.finding != "" && !slices.Contains(unavoidable, e.name) {
			require.Contains(t, files, e.name+"-control.yaml")
		}
	}
	require.ElementsMatch(t, listed, files)
}

// TestGallery runs the files whose names match GALLERY. Without a number of runs, it
// repeats each file until it has the expected result once. With one, it checks EXHIBIT-1 and
// EXHIBIT-2.
func TestGallery(t *testing.T) {
	if os.Getenv("GALLERY") == "" {
		t.Skip("`make gallery` runs this test")
	}
	chosen, err := regexp.Compile(os.Getenv("GALLERY"))
	require.NoError(t, err, "GALLERY")
	findingRuns := number(t, "GALLERY_RUNS")
	controlRuns := cmp.Or(number(t, "GALLERY_CONTROL_RUNS"), findingRuns)
	jobs := max(1, number(t, "GALLERY_JOBS"))
	matched := false
	for _, e := range exhibits {
		if !chosen.MatchString(e.name) {
			continue
		}
		matched = true
		t.Run(e.name, func(t *testing.T) {
			e.skipUnlessPossible(t)
			runs := findingRuns
			test, err := attack.Load(e.name + ".yaml")
			require.NoError(t, err)
			// Many runs of the long controls would not fit into a night.
			if e.finding == "" && test.For < time.Minute {
				runs = controlRuns
			}
			if runs == 0 {
				e.reproduce(t)
			} else {
				e.measure(t, runs, jobs)
			}
		})
	}
	require.True(t, matched, "GALLERY=%s matches no file", chosen)
}

// number returns the value of an environment variable, or 0 if it is not set.
func number(t *testing.T, name string) int {
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), "0"), 10, 16)
	require.NoError(t, err, name)
	return int(n)
}

func (e exhibit) skipUnlessPossible(t *testing.T) {
	if err := cmp.Or(cluster.Check(cluster.Namespaces, 3), cluster.Check(cluster.Hosts, 3), cluster.CheckPower()); err != nil {
		t.Skipf("this machine cannot run the gallery: %v", err)
	}
	for _, program := range e.programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
}

func (e exhibit) reproduce(t *testing.T) {
	const attempts = 5
	for range attempts {
		if e.run(t) || t.Failed() {
			return
		}
	}
	t.Errorf("none of %d runs had the expected result", attempts)
}

func (e exhibit) measure(t *testing.T, runs, jobs int) {
	results := make([]bool, runs)
	slots := make(chan struct{}, jobs)
	var wg sync.WaitGroup
	for i := range results {
		slots <- struct{}{}
		wg.Go(func() {
			results[i] = e.run(t)
			<-slots
		})
	}
	wg.Wait()
	expected := len(slices.DeleteFunc(results, func(ok bool) bool { return !ok }))
	t.Logf("%d of %d runs had the expected result", expected, runs)
	if expected*10 < runs*9 {
		t.Error("that is fewer than 9 of 10")
	}
}

// run reports whether one run had the expected result, and keeps its directory if it did not. A
// violated control fails the test.
func (e exhibit) run(t *testing.T) bool {
	began := time.Now()
	result, err := e.execute(t.Context(), cmp.Or(os.Getenv("GALLERY_DIR"), "runs"))
	if err != nil {
		t.Logf("error: %v", err)
		return false
	}
	v := result.Verdict
	line := fmt.Sprintf("%s in %s, with %d acknowledged operations", v.Outcome, time.Since(began).Round(time.Second), result.OK)
	if len(v.Violations) > 0 {
		line += ": " + v.Violations[0].Fingerprint
	}
	if e.expected(v) {
		t.Log(line)
		if err := os.RemoveAll(result.Dir); err != nil {
			t.Error(err)
		}
		return true
	}
	t.Logf("unexpected: %s; see %s\n%s", line, result.Dir, strings.Join(v.Reasons, "\n"))
	if e.finding == "" && v.Outcome == verdict.Violated {
		t.Error("a file that must pass was violated")
	}
	return false
}

func (e exhibit) execute(ctx context.Context, dir string) (*attack.Result, error) {
	test, err := attack.Load(e.name + ".yaml")
	if err != nil {
		return nil, err
	}
	test.Dir = dir
	return attack.Execute(ctx, *test)
}

func (e exhibit) expected(v verdict.Verdict) bool {
	if e.finding == "" {
		return v.Outcome == verdict.Pass
	}
	return slices.ContainsFunc(v.Violations, func(found verdict.Violation) bool {
		return regexp.MustCompile("(?s)" + e.finding).MatchString(found.Fingerprint + " " + found.Message)
	})
}
