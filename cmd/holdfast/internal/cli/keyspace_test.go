package cli_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// etcdDump is what etcdctl 3.7 prints for two leases, and then for all keys.
const etcdDump = "testdata/etcdctl.json"

// dumpedKey returns a key as etcdctl prints it, and dumpOf a whole dump.
func dumpedKey(key, value string, lease int) string {
	encode := base64.StdEncoding.EncodeToString
	return fmt.Sprintf(`{"key":%q,"create_revision":2,"mod_revision":3,"version":2,"value":%q,"lease":%d}`, encode([]byte(key)), encode([]byte(value)), lease)
}

func dumpOf(keys ...string) string {
	return fmt.Sprintf(`{"header":{"revision":9},"kvs":[%s],"count":%d}`+"\n", strings.Join(keys, ","), len(keys))
}

// An operator imports a dump of etcd as it is, lists the keyspace, and drops it. A user cannot.
func TestOperatorsImportListAndDropKeyspaces(t *testing.T) {
	p, token := startWithPrefixUser(t, "--read --write")
	k := testnode.Keyspace{T: t, Client: p.dial(""), Name: "k8s"}
	require.Equal(t, "would import 4 keys and 2 leases into keyspace k8s, at revision 11; nothing was written\n",
		p.output("import --keyspace k8s --dry-run "+etcdDump))
	p.fail(t, exit.Denied, "", "import", "--keyspace", "k8s", etcdDump, "--token-file", token)
	require.JSONEq(t, `{"keyspaces":[]}`, p.output("keyspace list -o json"))

	require.Equal(t, "imported 4 keys and 2 leases into keyspace k8s, at revision 11\n", p.output("import --keyspace k8s "+etcdDump))
	require.Equal(t, map[string]string{
		"a":                         "2 create=2 mod=3 version=2 lease=0",
		"bin":                       "\xff\x00 create=8 mod=8 version=1 lease=0",
		"empty":                     " create=4 mod=4 version=1 lease=0",
		"leader":                    "n1 create=5 mod=5 version=1 lease=3824579473001724167",
		"lease 3824579473001724167": `3600s ["leader"]`,
		"lease 3824579473001724169": `7200s []`,
	}, k.Contents())
	k.RequireCompactedUpTo(10) // The dump does not say what its revision has deleted.
	require.EqualValues(t, 12, k.Put("a", "3", 0))
	require.Len(t, k.Must(&etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: &etcdpb.Position{Revision: 12}, PrevKv: true}}).Events, 1)
	require.Empty(t, p.output("scan"))
	p.fail(t, exit.Denied, "another name", "import", "--keyspace", "k8s", etcdDump)

	p.output("import --keyspace other " + etcdDump)
	require.Equal(t, "k8s\nother\n", p.output("keyspace list -o raw"))
	require.Regexp(t, `(?m)^k8s +\d +12 +11 +4 +2 +20 B +67 B`, p.output("keyspace list"))
	require.Regexp(t, `"revision": ?12,\s*"compacted": ?11,\s*"keys": ?4,\s*"leases": ?2,`, p.output("keyspace list -o json"))
	p.fail(t, exit.Denied, "", "keyspace", "list", "--token-file", token)
	p.fail(t, exit.Denied, "", "keyspace", "drop", "k8s", "--accept-data-loss", "--token-file", token)
	p.fail(t, exit.Denied, "", "keyspace", "set", "k8s", "--quota", "off", "--token-file", token)
	p.fail(t, exit.Usage, "has 4 keys and 2 leases (nothing was changed)", "keyspace", "drop", "k8s")
	p.fail(t, exit.Usage, "lowercase", "keyspace", "drop", "K8s", "--accept-data-loss")
	p.fail(t, exit.NotFound, "there is no keyspace k9s", "keyspace", "drop", "k9s", "--accept-data-loss")
	require.Len(t, k.Contents(), 6)
	require.Equal(t, "Dropped keyspace k8s with 4 keys and 2 leases.\n", p.output("keyspace drop k8s --accept-data-loss"))
	require.Empty(t, k.Contents())
	k.RequireWatchable()
	require.Len(t, testnode.Keyspace{T: t, Client: k.Client, Name: "other"}.Contents(), 6)

	out, talk := p.succeed(t, "import", "--keyspace", "k8s", etcdDump, "-o", "json")
	require.JSONEq(t, `{"keyspace":"k8s","keys":4,"leases":2,"revision":16}`, out)
	require.Contains(t, talk, "never goes back")
}

func TestSettingsOfAKeyspaceLastUntilTheyAreTurnedOff(t *testing.T) {
	p := newProgram(t)
	k := testnode.Keyspace{T: t, Client: p.Client, Name: "pg"}
	out, talk := p.succeed(t, "keyspace", "set", "pg", "--history", "1h")
	require.Equal(t, "Keyspace pg: quota off, history 1h0m0s.\n", out)
	require.Contains(t, talk, "Check its name")
	k.Put("a", strings.Repeat("v", 2048), 0)
	out, talk = p.succeed(t, "keyspace", "set", "pg", "--quota", "2KiB", "-o", "json")
	require.JSONEq(t, `{"name":"pg","quota":2048,"retention_ms":3600000,"full":true}`, out)
	require.Contains(t, talk, "now rejects puts")
	require.Regexp(t, `2.0 KiB +1h0m0s +yes`, p.output("keyspace list"))
	require.Equal(t, etcdpb.Failure_QUOTA_EXCEEDED, k.Do(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: 1}}).Failure)

	p.output("keyspace drop pg --accept-data-loss")
	p.output("import --keyspace pg " + etcdDump)
	require.Regexp(t, `"quota": ?2048,\s*"retention_ms": ?3600000,\s*"full": ?false`, p.output("keyspace list -o json"))
	require.Equal(t, "Keyspace pg: quota off, history off.\n", p.output("keyspace set pg --quota off --history 0"))

	p.fail(t, exit.Usage, "nothing to set", "keyspace", "set", "pg")
	for _, flag := range []string{"--quota=", "--quota=8", "--quota=8XB", "--quota=-1", "--history=1", "--history=-1h", "--history=1ms", "--history=99999h"} {
		name, _, _ := strings.Cut(flag, "=")
		p.fail(t, exit.Usage, name, "keyspace", "set", "pg", flag)
	}
}

func TestImportIntoAKeyspaceHandlesMissingLeases(t *testing.T) {
	p := newProgram(t)
	const lock = "lock/{x}/8000000000000001"
	p.input = `{"id":6,"ttl":-1,"granted-ttl":0}` + dumpOf(dumpedKey("a", "1", 5), dumpedKey("b", "2", 5), dumpedKey("c", "3", 6), dumpedKey(lock, "", 0))
	out, talk := p.succeed(t, "import", "--keyspace", "without", "-")
	require.Contains(t, out, "imported 1 key and 0 leases")
	require.Contains(t, talk, "left out 3 keys")
	require.Contains(t, testnode.Keyspace{T: t, Client: p.Client, Name: "without"}.Contents(), lock)
	require.Contains(t, p.output("import --keyspace with --lease-ttl 3599500ms -"), "imported 4 keys and 2 leases")
	require.Equal(t, `3600s ["a" "b"]`, testnode.Keyspace{T: t, Client: p.Client, Name: "with"}.Contents()["lease 5"])
}

// A pipe that breaks off leaves the keyspace closed, and the repeated import ends at the revision
// that follows the dump. The same mistake in a file changes nothing.
func TestInterruptedImportIntoAKeyspaceIsRepeated(t *testing.T) {
	p := newProgram(t)
	k := testnode.Keyspace{T: t, Client: p.Client, Name: "a"}
	large := strings.Repeat("v", keyspace.DefaultRequest)
	whole := strings.Replace(dumpOf(dumpedKey("a", large, 0), dumpedKey("b", large, 0), dumpedKey("c", "", 0)), `"revision":9`, `"revision":3`, 1)
	p.input = whole[:len(whole)-30]
	p.fail(t, exit.Denied, "nothing was written", "import", "--keyspace", "a", testnode.File(t, "dump", p.input))
	require.Empty(t, p.output("keyspace list"))
	p.fail(t, exit.Unknown, "repeat the import", "import", "--keyspace", "a", "-")
	require.Equal(t, etcdpb.Failure_LOADING, k.Do(&etcdpb.Query{Leases: true}).Failure)
	require.Regexp(t, `(?m)^a .* yes$`, p.output("keyspace list"))
	p.input = whole
	require.Equal(t, "imported 3 keys and 0 leases into keyspace a, at revision 4\n", p.output("import --keyspace a -"))
	require.True(t, k.Contents()["b"] == large+" create=2 mod=3 version=2 lease=0")
}

func TestImportIntoAKeyspaceRejectsMistakes(t *testing.T) {
	p := offline(t)
	dump, err := os.ReadFile(etcdDump)
	require.NoError(t, err)
	leases, keys, _ := strings.Cut(string(dump), `{"header"`)
	keys = `{"header"` + keys
	for _, input := range []string{"", "a\n1\n", "a,1\n", `{"key":"a","value":"1"}`, leases, dumpedKey("a", "1", 0), `{"kvs":[]}`} {
		p.input = input
		p.fail(t, exit.Usage, "not the complete output of `etcdctl get", "import", "--keyspace", "a", "-")
	}
	for input, says := range map[string]string{
		keys + leases:   "follows its keys",
		keys + dumpOf(): "different revisions, 10 and 9",
		strings.Replace(keys, `"count":4`, `"count":5`, 1):            "without --limit",
		strings.Replace(keys, `"version":2,`, "", 1):                  "line 1: the key \"a\" needs a version",
		strings.Replace(keys, "3824579473001724167", "3.8245e+18", 1): "lease must be an integer",
		dumpOf(dumpedKey(strings.Repeat("k", 4097), "", 0)):           "has 4097 bytes",
		`{"id":1,"granted-ttl":9000000001}`:                           "a TTL of at most",
	} {
		p.input = input
		p.fail(t, exit.Denied, says, "import", "--keyspace", "a", "-")
	}
	for _, flag := range []string{"--keyspace=", "--keyspace=A", "--ttl=1s", "--keep-ttl", "--header", "--separator=;"} {
		name, _, _ := strings.Cut(flag, "=")
		p.fail(t, exit.Usage, name, "import", "--keyspace", "a", flag, etcdDump)
	}
}
