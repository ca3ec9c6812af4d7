package cli_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// packedSnapshot is of a real etcd, whose last revision has put z, deleted last, and put a.
const packedSnapshot = "../../../../kv/etcd/snapfile/testdata/etcd-3.5.36.db.gz"

func recordedSnapshot(t *testing.T) (packed, plain string) {
	content, err := os.ReadFile(packedSnapshot)
	require.NoError(t, err)
	r, err := gzip.NewReader(bytes.NewReader(content))
	require.NoError(t, err)
	unpacked, err := io.ReadAll(r)
	require.NoError(t, err)
	return string(content), string(unpacked)
}

func (p *program) keyspace(name string) testnode.Keyspace {
	return testnode.Keyspace{T: p.t, Client: p.Client, Name: name}
}

// lastEvents returns what a watch receives that starts at the current revision.
func lastEvents(k testnode.Keyspace) (events []string) {
	from := &etcdpb.Position{Revision: k.Summary().Revision}
	for _, e := range k.Must(&etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: from, PrevKv: true}}).Events {
		events = append(events, fmt.Sprintf("%v %s", e.Type, e.Kv.Key))
	}
	return events
}

func TestSnapshotsAreImportedAndExported(t *testing.T) {
	p := newProgram(t)
	packed, plain := recordedSnapshot(t)
	file := testnode.File(t, "etcd.db", plain)
	require.Contains(t, p.output("import --keyspace k --dry-run "+file), "would import 6 keys and 1 lease")
	require.Empty(t, p.output("keyspace list"))
	require.Equal(t, "imported 6 keys and 1 lease into keyspace k, at revision 20\n", p.output("import --keyspace k "+file))
	k := p.keyspace("k")
	want := k.Contents()
	require.Equal(t, "2 create=2 mod=5 version=2 lease=0", want["changed"])
	require.Equal(t, []string{"PUT z", "DELETE last", "PUT a"}, lastEvents(k))

	// These keyspaces surround k in its partition.
	p.keyspace("j").Put("other", "", 0)
	p.output("import --keyspace k-packed " + packedSnapshot)
	backups := t.TempDir()
	p.output("backup create " + backups)
	for name, input := range map[string]string{"piped": plain, "packed": packed, "exported": p.output("export --keyspace k")} {
		p.input = input
		require.Contains(t, p.output("import - --keyspace "+name), "at revision 20\n")
		require.Equal(t, want, p.keyspace(name).Contents(), name)
	}
	require.ElementsMatch(t, lastEvents(k), lastEvents(p.keyspace("exported")))

	// A backup lacks the deletion of revision 20, so no watch may start there.
	p.input = offline(t).output("export --keyspace k --from-backup " + backups)
	require.Contains(t, p.output("import - --keyspace saved"), "at revision 21\n")
	require.Equal(t, want, p.keyspace("saved").Contents())
	p.keyspace("saved").RequireCompactedUpTo(20)

	p.input = p.output("export --keyspace j")
	require.Contains(t, p.output("import - --keyspace young"), "at revision 2\n")
	_, talk := p.succeed(t, "import", "--keyspace", "copied", testnode.File(t, "db", plain[:len(plain)-32]))
	require.Contains(t, talk, "has no checksum")

	last := k.Put("later", "", 0)
	p.fail(t, exit.Denied, "--replace", "import", "--keyspace", "k", file)
	p.output("import --keyspace k --replace " + file)
	require.Equal(t, want, k.Contents())
	k.RequireRaised(last)
	require.Empty(t, lastEvents(k))

	p.fail(t, exit.NotFound, "there is no keyspace typo", "export", "--keyspace", "typo")
	p.fail(t, exit.NotFound, "k-packed", "export", "--keyspace", "typo", "--from-backup", backups)
	p.fail(t, exit.Usage, "requires --keyspace", "export", "--from-backup", backups)
	p.fail(t, exit.Usage, "--prefix does not apply", "export", "--keyspace", "k", "--prefix", "a")
	p.fail(t, exit.Denied, "--keyspace NAME", "import", file)
}

// builtSnapshot returns a snapshot with many keys of lease 1.
func builtSnapshot(t *testing.T, keys int, lastKey string) string {
	s, err := snapfile.Build(t.Context(), snapfile.Scratch{}, func(add func(*etcdpb.Record) error) error {
		require.NoError(t, add(&etcdpb.Record{Revision: 9}))
		require.NoError(t, add(&etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: 1, TTL: 36000}}))
		for i := range keys {
			require.NoError(t, add(&etcdpb.Record{Kv: &etcdpb.KeyValue{Key: fmt.Append(nil, i), CreateRevision: 2, ModRevision: 2, Version: 1, Lease: 1}}))
		}
		return add(&etcdpb.Record{Kv: &etcdpb.KeyValue{Key: []byte(lastKey), CreateRevision: 3, ModRevision: 3, Version: 1}})
	}, nil)
	require.NoError(t, err)
	defer s.Close()
	var content strings.Builder
	require.NoError(t, s.Send(t.Context(), &content))
	return content.String()
}

func TestBadSnapshotsReplaceNothing(t *testing.T) {
	p := newProgram(t)
	revision := p.keyspace("k").Put("kept", "", 0)
	packed, plain := recordedSnapshot(t)
	large := dumpedKey("a", strings.Repeat("v", 1<<20), 0)
	for says, input := range map[string]string{
		"truncated or damaged":         plain[:len(plain)/2],
		"checksum does not match":      strings.Replace(plain, "recreated", "Recreated", 1),
		"compressed file is truncated": packed[:len(packed)-4],
		"not a snapshot of etcd":       "\x00" + plain,
		"has 4097 bytes":               builtSnapshot(t, 5000, strings.Repeat("k", keyspace.MaxKey+1)),
		"more than 100000 keys":        builtSnapshot(t, 100_001, "k"),
		"line 1":                       strings.TrimSuffix(dumpOf(large, large), "}\n"),
	} {
		p.input = input
		for _, name := range []string{"-", testnode.File(t, "db", input)} {
			code, _, talk := p.run("import", "--keyspace", "k", "--replace", name)
			require.NotZero(t, code)
			require.Contains(t, talk, says)
			require.Contains(t, talk, "nothing was written")
			require.Equal(t, revision, p.keyspace("k").Summary().Revision)
		}
	}
}

// interruptLoad runs a command, and interrupts it at the step that would load the key "last". The
// command must report the state of the keyspace.
func (p *program) interruptLoad(line, state string) {
	p.fault = func(_ map[string]string, interrupt func()) testnode.Interceptor {
		return func(req *kvpb.Request) *kvpb.Response {
			if req.Kind != kvpb.RequestKind_KEYSPACE_WRITE || !bytes.Contains(req.Ops[0].Value, []byte("last")) {
				return nil
			}
			interrupt()
			return testnode.Drop
		}
	}
	_, talk := p.fail(p.t, exit.Unknown, "repeat the import", strings.Fields(line)...)
	p.fault = nil
	// On a busy machine, the command may give up before it learns the state.
	if !strings.Contains(talk, "`holdfast keyspace list` shows whether") {
		require.Contains(p.t, talk, state)
	}
}

func TestOneKeyspaceIsRestored(t *testing.T) {
	p := newProgram(t)
	k, other := p.keyspace("k"), p.keyspace("k2")
	file := testnode.File(t, "db", builtSnapshot(t, 5000, "last"))
	p.interruptLoad("import --keyspace k "+file, "keyspace k serves no clients")
	out, _ := p.fail(t, exit.NotApplied, "being imported", "export", "--keyspace", "k")
	require.Empty(t, out)
	require.Contains(t, p.output("import --keyspace k "+file), "5,001 keys and 1 lease into keyspace k, at revision 9")

	backups := t.TempDir()
	other.Put("a", "old", 0)
	p.output("put native old")
	p.output("backup create " + backups)
	k.Limit(1<<30, time.Hour)
	k.Put("last", "incremental", 0)
	p.output("backup create " + backups)
	want := k.Contents()
	spoiled := k.Put("spoiled", "", 0)
	p.output("put native new")

	restore := "backup restore " + backups
	p.fail(t, exit.Denied, "--keyspace", strings.Fields(restore)...)
	p.fail(t, exit.Denied, "--replace deletes them", strings.Fields(restore+" --keyspace k")...)
	p.fail(t, exit.NotFound, "has no keyspace typo", strings.Fields(restore+" --keyspace typo --as k --replace")...)
	for _, flags := range []string{" --as k", " --replace", " --keyspace k --update", " --keyspace=", " --keyspace k --as="} {
		p.fail(t, exit.Usage, "", strings.Fields(restore+flags)...)
	}
	require.Contains(t, p.output(restore+" --keyspace k --as copy"), "restored 5,001 keys into keyspace copy")
	require.Equal(t, want, p.keyspace("copy").Contents())
	p.keyspace("copy").RequireRaised(spoiled)
	require.Equal(t, spoiled, k.Summary().Revision)

	revision := other.Put("a", "new", 0)
	for range 2 {
		p.output(restore + " --keyspace k --replace")
		require.Equal(t, want, k.Contents())
		k.RequireRaised(spoiled)
		p.interruptLoad("import --keyspace k --replace "+file, "keyspace k still has its previous keys")
		require.Equal(t, want, k.Contents())
	}
	require.Equal(t, revision, other.Summary().Revision)
	require.Equal(t, "new\n", p.output("get native"))
}

// runInterrupted runs a command, and interrupts it at its nth request, if it gets that far. With
// onlySteps, only the steps of loads count.
func (p *program) runInterrupted(line string, n int, onlySteps bool) (succeeded bool, out, talk string) {
	var requests atomic.Int64
	p.fault = func(_ map[string]string, interrupt func()) testnode.Interceptor {
		return func(req *kvpb.Request) *kvpb.Response {
			counts := !onlySteps || req.Kind == kvpb.RequestKind_KEYSPACE_WRITE
			if !counts || requests.Add(1) != int64(n) {
				return nil
			}
			interrupt()
			return testnode.Reject("the test has interrupted the command")
		}
	}
	code, out, talk := p.run(strings.Fields(line)...)
	p.fault = nil
	return code == exit.OK, out, talk
}

// Goal: wherever a restore or an export of a keyspace is interrupted, no client sees a part of it,
// no keyspace changes, and it can be repeated. Only one that was empty may stay closed. Method:
// random writes, drops, backups and copies.
func TestRandomRestoresOfOneKeyspace(t *testing.T) {
	testsize.Require(t, testsize.Full)
	p := newProgram(t)
	p.ProxyStatus = true
	random := rand.New(rand.NewPCG(1, 0))
	names := []string{"k", "k-a", "k2"}
	contents := func() map[string]map[string]string {
		all := map[string]map[string]string{}
		for _, name := range names {
			if !p.keyspace(name).Summary().Loading {
				all[name] = p.keyspace(name).Contents()
			}
		}
		return all
	}
	write := func() {
		for _, name := range names {
			lease := 1 + random.Int64N(1<<60)
			p.keyspace(name).Grant(lease, 36000)
			p.keyspace(name).Put(fmt.Sprint(random.IntN(8)), strings.Repeat("v", 1<<random.IntN(21)), lease*random.Int64N(2))
		}
	}
	backups := t.TempDir()
	closed, kept := 0, 0
	for range 30 {
		from := names[random.IntN(len(names))]
		to := names[random.IntN(len(names))]
		write()
		saved := p.keyspace(from).Contents()
		line := fmt.Sprintf("backup restore %s --keyspace %s --as %s --replace", backups, from, to)
		if random.IntN(3) > 0 {
			p.output("backup create " + backups)
		} else {
			line = "import - --replace --keyspace " + to
			p.input = p.output("export --keyspace " + from)
			succeeded, out, _ := p.runInterrupted("export --keyspace "+from, 1+random.IntN(8), false)
			require.True(t, succeeded && out == p.input || !succeeded && out == "")
		}
		write()
		empty := random.IntN(3) == 0
		if empty {
			p.output("keyspace drop --accept-data-loss " + to)
		}
		want := contents()
		revision := p.keyspace(to).Summary().Revision
		n := 1 + random.IntN(12)
		onlySteps := random.IntN(3) > 0
		if onlySteps {
			n = 1 + random.IntN(4)
		}
		if succeeded, _, talk := p.runInterrupted(line, n, onlySteps); !succeeded {
			if empty && p.keyspace(to).Summary().Loading {
				delete(want, to)
				closed++
			}
			if strings.Contains(talk, "still has its previous keys") {
				kept++
			}
			require.Equal(t, want, contents(), line)
			p.output(line)
		}
		want[to] = saved
		require.Equal(t, want, contents(), line)
		require.Greater(t, p.keyspace(to).Summary().Compacted, revision, line)
	}
	require.Positive(t, closed)
	require.Positive(t, kept)
}

// k3s stores each snapshot in a zip archive of its own.
func TestZippedSnapshotsAreImported(t *testing.T) {
	p := offline(t)
	_, plain := recordedSnapshot(t)
	zipped := func(names ...string) string {
		var archive bytes.Buffer
		w := zip.NewWriter(&archive)
		for _, name := range names {
			f, err := w.Create(name)
			require.NoError(t, err)
			_, err = io.WriteString(f, plain)
			require.NoError(t, err)
		}
		require.NoError(t, w.Close())
		return archive.String()
	}
	p.input = zipped("on-demand-server-1")
	for _, source := range []string{"-", testnode.File(t, "snapshot.zip", p.input)} {
		require.Contains(t, p.output("import --keyspace k --dry-run "+source), "would import 6 keys and 1 lease")
	}
	damaged := []byte(p.input)
	damaged[len(damaged)/2] ^= 1
	for input, message := range map[string]string{
		zipped("a", "b"): "has 2 files", p.input[:len(p.input)/2]: "truncated or damaged", string(damaged): "unpack the zip archive",
	} {
		p.input = input
		p.fail(t, exit.Denied, message, "import", "--keyspace", "k", "--dry-run", "-")
	}
}
