package etcdclients

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfastdb/holdfast/internal/testport"
)

// patroniTTL is the TTL in patroniSettings.
const patroniTTL = 40 * time.Second

const patroniSettings = `
scope: test
name: %[1]s
etcd3: {hosts: "%[2]s"}
restapi: {listen: "%[3]s", connect_address: "%[3]s"}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 40, loop_wait: 2, retry_timeout: 18}
  initdb: [no-sync, {auth: trust}]
postgresql:
  listen: "%[4]s"
  connect_address: "%[4]s"
  data_dir: %[5]s/data
  pgpass: %[5]s/pgpass
  parameters: {unix_socket_directories: ""}
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
`

// database is a PostgreSQL server under Patroni.
type database struct {
	daemon
	t    *testing.T
	api  string
	psql tool
}

// startPatroni gives Patroni one endpoint, so that it must learn the others from the member list.
func startPatroni(t *testing.T, name, endpoint string) database {
	dir, err := os.MkdirTemp("", "holdfast-patroni-") // Another user cannot reach t.TempDir.
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	api, address := testport.Address(t), testport.Address(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "patroni.yml"), fmt.Appendf(nil, patroniSettings, name, endpoint, api, address, dir), 0o644))
	argv := []string{"env", "HOME=" + dir, "patroni", "patroni.yml"}
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root.
		tool{t, []string{"chown"}}.must("postgres", dir)
		argv = append([]string{"setpriv", "--reuid", "postgres", "--regid", "postgres", "--clear-groups"}, argv...)
	}
	host, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	return database{startDaemon(t, dir, argv...), t, api, tool{t, []string{"psql", "-XAtq", "-h", host, "-p", port, "-U", "postgres", "-c"}}}
}

// await repeats a call of Patroni's API until it succeeds with a response that contains a text.
func (d database) await(method, path, body, text string) {
	d.t.Helper()
	eventually(d.t, fmt.Sprintf("%q from %s %s", text, method, path), func() error {
		request, err := http.NewRequestWithContext(patient(d.t), method, "http://"+d.api+path, strings.NewReader(body))
		require.NoError(d.t, err)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		got, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK || !strings.Contains(string(got), text) {
			return fmt.Errorf("%s: %s", response.Status, got)
		}
		return err
	})
}

// ECLI-7. The roles stay during the faults, and change when the lease of a killed primary ends.
func TestPatroniSurvivesFaults(t *testing.T) {
	requireNightly(t, "patroni", "initdb", "psql")
	nodes := startCluster(t, 3, 2, "")
	primary := startPatroni(t, "first", nodes.ports[0])
	primary.await("GET", "/primary", "", "running")
	replica := startPatroni(t, "second", nodes.ports[1])
	replica.await("GET", "/replica", "", "running")
	primary.psql.must("create table rounds (n int)")
	client := nodes.connect(clientv3.Config{})
	electedAt := func() int64 {
		response, err := client.Get(patient(t), "/service/test/leader")
		require.NoError(t, err)
		require.Len(t, response.Kvs, 1)
		return response.Kvs[0].CreateRevision
	}
	elected, afterTTL := electedAt(), time.After(patroniTTL+5*time.Second)

	rounds := 0
	nodes.disturb(func() {
		rounds++
		// A setting goes from one Patroni through Holdfast to the PostgreSQL of the other.
		memory := fmt.Sprint(4+rounds, "MB")
		primary.await("PATCH", "/config", fmt.Sprintf(`{"postgresql": {"parameters": {"work_mem": %q}}}`, memory), memory)
		primary.psql.await(memory, "show work_mem")
		replica.psql.await(memory, "show work_mem")
		primary.psql.must(fmt.Sprintf("insert into rounds values (%d)", rounds))
	})
	replica.psql.await(fmt.Sprint(rounds, " rows"), "select count(*) || ' rows' from rounds")
	<-afterTTL
	require.Equal(t, elected, electedAt(), "the primary has lost its lease")
	require.NotContains(t, strings.ToLower(primary.output()), "demot")

	require.NoError(t, primary.Kill())
	replica.await("GET", "/primary", "", `"timeline": 2`)
	replica.psql.must("insert into rounds values (0)")
	require.Equal(t, fmt.Sprint(rounds+1), replica.psql.must("select count(*) from rounds"))
}

// ECLI-7. A restore brings back the leader key of an earlier primary. Patroni must not go on with
// its cache, or both databases take themselves for the primary.
func TestPatroniSurvivesARestore(t *testing.T) {
	requireNightly(t, "patroni", "initdb", "psql")
	nodes := startCluster(t, 3, 2, "")
	holdfast := tool{t, []string{*program}}
	endpoints := "--endpoints=" + strings.Join(nodes.Addresses(), ",")
	databases := map[string]database{"first": startPatroni(t, "first", nodes.ports[0])}
	first := databases["first"]
	first.await("GET", "/primary", "", "running")
	second := startPatroni(t, "second", nodes.ports[1])
	databases["second"] = second
	second.await("GET", "/replica", "", "running")
	first.psql.must("create table rounds (n int)")

	backups := t.TempDir()
	holdfast.must("backup", "create", backups, endpoints)
	first.await("POST", "/switchover", `{"leader": "first", "candidate": "second"}`, "switched over")
	first.await("GET", "/replica", "", "running")
	holdfast.must("backup", "restore", backups, "--keyspace", "test", "--replace", endpoints)

	// The restored lease lasts a TTL. Afterwards, only the database in the leader key may write.
	time.Sleep(patroniTTL + 5*time.Second)
	client := nodes.connect(clientv3.Config{})
	var leader string
	eventually(t, "a single primary", func() error {
		response, err := client.Get(patient(t), "/service/test/leader")
		if err != nil || len(response.Kvs) == 0 {
			return fmt.Errorf("there is no leader key: %v", err)
		}
		leader = string(response.Kvs[0].Value)
		for name, d := range databases {
			if _, err := d.psql.try("", "insert into rounds values (1)"); (err == nil) != (name == leader) {
				return fmt.Errorf("the leader is %s, and a write to %s returns: %v", leader, name, err)
			}
		}
		return nil
	})
	// Both follow the keyspace again.
	databases[leader].await("PATCH", "/config", `{"postgresql": {"parameters": {"work_mem": "7MB"}}}`, "7MB")
	first.psql.await("7MB", "show work_mem")
	second.psql.await("7MB", "show work_mem")
}

// ECLI-7. Each node has a small disk of its own, in a mount namespace, which another keyspace
// fills.
func TestPatroniSurvivesFullDisks(t *testing.T) {
	requireNightly(t, "patroni", "initdb", "psql", "unshare")
	other := &cluster{t: t, ports: []string{testport.Address(t), testport.Address(t), testport.Address(t)}}
	nodes := startClusterWith(t, 3, 2, "", func(id uint64, argv []string) []string {
		const onSmallDisk = `mount -t tmpfs -o size=400m none "$0" && exec "$@" --data "$0/data"`
		argv = append(argv, "--etcd-listen", "other="+other.ports[id-1])
		return append([]string{"unshare", "-rm", "sh", "-c", onSmallDisk, t.TempDir()}, argv...)
	})
	primary := startPatroni(t, "first", nodes.ports[0])
	primary.await("GET", "/primary", "", "running")
	replica := startPatroni(t, "second", nodes.ports[1])
	replica.await("GET", "/replica", "", "running")

	filler := other.connect(clientv3.Config{})
	value := make([]byte, 1<<20)
	_, _ = rand.Read(value) // it never fails
	put := func() error {
		_, err := filler.Put(patient(t), "/data/"+rand.Text(), string(value))
		return err
	}
	fill := func() {
		eventually(t, "a full disk", func() (err error) {
			for err == nil {
				err = put()
			}
			if errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			}
			return err
		})
	}
	fill()
	for began := time.Now(); time.Since(began) < patroniTTL+5*time.Second; time.Sleep(100 * time.Millisecond) {
		fill()
	}
	primary.await("PATCH", "/config", `{"postgresql": {"parameters": {"work_mem": "7MB"}}}`, "7MB")
	replica.psql.await("7MB", "show work_mem")
	primary.await("GET", "/primary", "", `"timeline": 1`)
	replica.await("GET", "/replica", "", "running")
	require.NotContains(t, strings.ToLower(primary.output()), "demot")

	deleted, err := filler.Delete(patient(t), "/data/", clientv3.WithPrefix())
	require.NoError(t, err)
	t.Logf("the disks were full after %d MiB", deleted.Deleted)
	_, err = filler.Compact(patient(t), deleted.Header.Revision)
	require.NoError(t, err)
	for range deleted.Deleted / 2 {
		eventually(t, "free space", put)
	}
	require.NoError(t, nodes.AtRest(patient(t), nodes.Ids()...))
}
