package cli_test

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func TestExportAndImportLeaveLocksAlone(t *testing.T) {
	const holder = "lock/{boss}/80000000000000ab.3"
	p := newProgram(t)
	p.succeed(t, "put", holder, "80000000000000ab a")
	record := []byte("_holdfast/lease/80000000000000ab")
	_, err := p.Client.Batch(t.Context(), []client.Item{
		{Kind: client.KindBeginLease, Key: record, Lease: 0x80000000000000ab, TTL: time.Hour},
		{Kind: client.KindPut, Key: record, Value: []byte(`{"ttl_ms":3600000}`), Lease: 0x80000000000000ab},
	})
	require.NoError(t, err)
	p.succeed(t, "put", "lock/{boss}/config", "1")
	out, talk := p.succeed(t, "export")
	require.Equal(t, p.Versions(`{"key":"lock/{boss}/config","value":"1","version":<lock/{boss}/config>}`)+"\n", out)
	require.Contains(t, talk, "left out 1 key of lock holders and waiters")

	before, _ := p.succeed(t, "scan", "--sorted", "-o", "json")
	p.input = `{"key":"` + holder + `","value":"80000000000000ab a","version":1}` + "\n" +
		`{"key":"_holdfast/lease/80000000000000cd","value":"{}","version":1}` + "\n" +
		`{"key":"lock/{boss}/80000000000000cd","value":"80000000000000cd b","version":2}`
	out, talk = p.succeed(t, "import", "-")
	require.Equal(t, "imported 0 keys\n", out)
	require.Contains(t, talk, "left out 2 keys of lock holders and waiters")
	after, _ := p.succeed(t, "scan", "--sorted", "-o", "json")
	require.Equal(t, before, after)
}

// roundTTLs rounds the TTLs in an export to 1,000 seconds, which hides the time that has passed.
func roundTTLs(export string) string {
	const field = `"ttl_ms":`
	return regexp.MustCompile(field+`\d+`).ReplaceAllStringFunc(export, func(match string) string {
		ms, _ := strconv.Atoi(match[len(field):])
		return field + strconv.Itoa((ms+500_000)/1_000_000*1_000_000)
	})
}

func TestKeysThatExpireAreNeverImportedAsPermanent(t *testing.T) {
	p := newProgram(t)
	p.succeed(t, "put", "alive", "current")
	p.input = `{"key":"alive","value":"old","ttl_ms":9000000,"leased":true}
		{"key":"gone","value":"1","ttl_ms":8000000,"leased":true}
		{"key":"session","value":"2","ttl_ms":7000000}
		{"kvs":[{"key":"ZXRjZA==","value":"Mw==","lease":77}]}`
	out, talk := p.succeed(t, "import", "-", "-o", "json")
	require.JSONEq(t, `{"keys":2,"left_out":2}`, out)
	require.Contains(t, talk, "use --lease-ttl")
	require.Contains(t, talk, "1 leased key that already existed")
	out, _ = p.succeed(t, "export")
	require.Equal(t, p.Versions(`{"key":"alive","value":"current","version":<alive>}
{"key":"gone","value":"1","version":<gone>,"ttl_ms":8000000}
{"key":"session","value":"2","version":<session>,"ttl_ms":7000000}
`), roundTTLs(out))

	p.succeed(t, "import", "-", "--lease-ttl", "6000s")
	out, _ = p.succeed(t, "export", "--prefix", "etcd")
	require.Contains(t, roundTTLs(out), `"ttl_ms":6000000`)
}

func TestImportRaisesVersionsIfItMay(t *testing.T) {
	p := newProgram(t)
	p.input = `{"key":"a","value":"1","version":5}{"key":"lock/{x}/80000000000000ab","value":"","version":4000000000000000}` +
		`{"key":"b","value":"1","version":18446744073709551615}`
	p.succeed(t, "import", "-")
	require.Greater(t, p.Get("a").Version, uint64(4_000_000_000_000_000))
	require.Less(t, p.Get("a").Version, uint64(1<<60), "an impossible version is ignored")

	onRaise := func(respond func(interrupt func()) *kvpb.Response) fault {
		return func(_ map[string]string, interrupt func()) testnode.Interceptor {
			return func(req *kvpb.Request) *kvpb.Response {
				if req.Kind != kvpb.RequestKind_RAISE_VERSIONS {
					return nil
				}
				return respond(interrupt)
			}
		}
	}
	for _, denied := range []bool{true, false} {
		p.fault = onRaise(func(func()) *kvpb.Response { return &kvpb.Response{Code: kvpb.Code_INVALID, Denied: denied} })
		out, talk := p.succeed(t, "import", "-")
		require.Equal(t, "imported 2 keys\n", out)
		require.Contains(t, talk, "versions and fencing tokens may go backwards")
	}
	p.fault = onRaise(func(interrupt func()) *kvpb.Response {
		interrupt()
		return testnode.Drop
	})
	code, _, talk := p.run("import", "-")
	require.NotZero(t, code)
	require.Contains(t, talk, "0 keys were written")
	p.input = "" // the export of a cluster that is used only for locks
	code, _, _ = p.run("import", "-")
	require.NotZero(t, code)
	p.input = "c,1\n" // CSV has no versions.
	p.succeed(t, "import", "-")
}
