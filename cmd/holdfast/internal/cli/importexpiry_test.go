package cli_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/kv/client"
)

// succeed runs a command line that must succeed, and returns both outputs.
func (p *program) succeed(t *testing.T, args ...string) (out, talk string) {
	t.Helper()
	code, out, talk := p.run(args...)
	require.Zero(t, code, talk)
	return out, talk
}

func TestExportAndImportLeaveLocksAlone(t *testing.T) {
	const holder = "lock/{boss}/80000000000000ab.3"
	p := newProgram()
	p.succeed(t, "put", holder, "80000000000000ab a")
	p.succeed(t, "put", "lock/{boss}/config", "1")
	out, talk := p.succeed(t, "export")
	require.Equal(t, `{"key":"lock/{boss}/config","value":"1","version":2}`+"\n", out)
	require.Contains(t, talk, "left out 1 key of lock holders and waiters")

	before, _ := p.succeed(t, "scan", "--sorted", "-o", "json")
	p.input = `{"key":"` + holder + `","value":"80000000000000ab a","version":1}` + "\n" +
		`{"key":"lock/{boss}/80000000000000cd","value":"80000000000000cd b","version":2}`
	out, talk = p.succeed(t, "import", "-")
	require.Equal(t, "imported 0 keys\n", out)
	require.Contains(t, talk, "left out 2 keys of lock holders and waiters")
	after, _ := p.succeed(t, "scan", "--sorted", "-o", "json")
	require.Equal(t, before, after)
}

func TestKeysThatExpireAreNeverImportedAsPermanent(t *testing.T) {
	p := newProgram()
	p.succeed(t, "put", "alive", "current")
	p.input = `{"key":"alive","value":"old","ttl_ms":9000,"leased":true}
		{"key":"gone","value":"1","ttl_ms":8000,"leased":true}
		{"key":"session","value":"2","ttl_ms":7000}
		{"kvs":[{"key":"ZXRjZA==","value":"Mw==","lease":77}]}`
	out, talk := p.succeed(t, "import", "-", "-o", "json")
	require.JSONEq(t, `{"keys":2,"left_out":2}`, out)
	require.Contains(t, talk, "use --lease-ttl")
	require.Contains(t, talk, "1 leased key that already existed")
	out, _ = p.succeed(t, "export")
	require.Equal(t, `{"key":"alive","value":"current","version":1}
{"key":"gone","value":"1","version":3,"ttl_ms":8000}
{"key":"session","value":"2","version":2,"ttl_ms":7000}
`, out)

	p.succeed(t, "import", "-", "--lease-ttl", "1m")
	out, _ = p.succeed(t, "export", "--prefix", "etcd")
	require.Contains(t, out, `"ttl_ms":60000`)
}

func TestImportRaisesVersionsIfItMay(t *testing.T) {
	p := newProgram()
	p.input = `{"key":"a","value":"1","version":5}{"key":"lock/{x}/80000000000000ab","value":"","version":900}` +
		`{"key":"b","value":"1","version":18446744073709551615}`
	p.succeed(t, "import", "-")
	out, _ := p.succeed(t, "export", "--prefix", "a")
	require.Equal(t, `{"key":"a","value":"1","version":901}`+"\n", out)

	for _, cause := range []error{client.ErrAccessDenied, client.ErrInvalid} {
		p.store.FailAt("", &store.Error{Ending: store.Denied, Err: cause})
		out, talk := p.succeed(t, "import", "-")
		require.Equal(t, "imported 2 keys\n", out)
		require.Contains(t, talk, "versions and fencing tokens may go backwards")
	}
	p.store.FailAt("", failing(store.NotApplied))
	code, _, talk := p.run("import", "-")
	require.NotZero(t, code)
	require.Contains(t, talk, "0 keys were written")
	p.input = "" // the export of a cluster that is used only for locks
	code, _, _ = p.run("import", "-")
	require.NotZero(t, code)
	p.input = "c,1\n" // CSV has no versions.
	p.succeed(t, "import", "-")
}
