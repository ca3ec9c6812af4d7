package cli_test

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
)

// serverSetting returns the value that a server would use, or "" if it would not start.
func (p *program) serverSetting(name, file string, flags ...string) (value, talk string) {
	path := testnode.File(p.t, "node.yaml", "id: 1\ndata: d\nlisten: 127.0.0.1:1\nserver:\n  "+file)
	code, out, talk := p.run(append([]string{"config", "show", "server", "-o", "json", "--config", path}, flags...)...)
	if code != exit.OK {
		require.Equal(p.t, exit.Usage, code, talk)
		return "", talk
	}
	var settings []config.Setting
	require.NoError(p.t, json.Unmarshal([]byte(out), &settings))
	for _, s := range settings {
		if s.Name == name {
			value = s.Value
		}
	}
	return value, talk
}

// CFG-6, CFG-8: a value means the same in the file, in the environment and in a flag.
func TestSettingsAreReadAsTheyAreMeant(t *testing.T) {
	testos.RequireUnix(t, "paths like /srv/data")
	home := t.TempDir()
	for _, c := range []struct{ name, text, want, talk string }{
		{"id", "010", "10", "octal number 8"},
		{"partitions", "0_16", "16", "octal number 14"},
		{"id", "08", "8", ""},
		{"id", "007", "7", ""},
		{"partitions", "00", "0", ""},
		{"weight", "0x10", "16", ""},
		{"id", "1.0", "", "expected a whole number"},
		{"weight", "5000000000", "", "out of range"},
		{"dead-after", "300", "", "with a unit"},
		{"new", "false", "no", ""},
		{"new", "Off", "no", ""},
		{"new", "True", "yes", ""},
		{"data", "~/data", home + "/data", "does not exist yet"},
		{"data", "${HOME}/a$$b", home + "/a$b", "does not exist yet"},
		{"data", "/srv/$NODE.d", "/srv/n1.d", ""},
		{"data", "/srv/c$/~", "/srv/c$/~", ""},
		{"data", `"/srv/d"`, "/srv/d", "."},
		{"data", "$UNSET/data", "", "$UNSET is not an environment variable"},
		{"data", "/srv/$(NODE)", "", "$(NODE) is not an environment variable"},
		{"data", "~nobody-at-all/data", "", "is not known"},
	} {
		for _, source := range []string{"file", "environment", "flag"} {
			p := offline(t)
			p.env["HOME"], p.env["NODE"] = home, "n1"
			var file string
			var flags []string
			switch source {
			case "file":
				file = c.name + ": " + c.text
			case "environment":
				p.env[config.EnvName(c.name)] = c.text
			default:
				flags = []string{"--" + c.name + "=" + c.text}
			}
			value, talk := p.serverSetting(c.name, file, flags...)
			require.Equal(t, c.want, value, "%v from the %s: %s", c, source, talk)
			if c.talk == "" {
				require.Empty(t, talk, c)
			} else if c.talk != "." {
				require.Contains(t, talk, c.talk, c)
			}
		}
	}
}

// CFG-1: `dev` rejects a number of partitions that its data contradicts, whatever its source.
func TestDevRejectsAnotherNumberOfPartitions(t *testing.T) {
	dir := filepath.Dir(testnode.File(t, "dev.json", `{"nodes":1,"formed":true,"partitions":2}`))
	_, port, _ := net.SplitHostPort(testport.Address(t))
	p := offline(t)
	rejected := func(flags ...string) {
		t.Helper()
		p.fail(t, exit.Usage, "with 2 partitions, not 7 partitions", append([]string{"dev", "--nodes=1", "--port", port, "--data", dir}, flags...)...)
	}
	rejected("--partitions=7")
	rejected("--config", testnode.File(t, "dev.yaml", "dev: {partitions: 7}"))
	p.env["HOLDFAST_PARTITIONS"] = "7"
	rejected()
}

// CFG-8: earlier versions kept the data of `data: ~/data` in a directory named ~.
func TestDataInADirectoryNamedTildeIsFoundOrNamed(t *testing.T) {
	p, start := offline(t), t.TempDir()
	p.env["HOME"] = t.TempDir()
	t.Chdir(start)
	require.NoError(t, os.MkdirAll("~/data", 0o700))
	value, talk := p.serverSetting("data", "data: ~/data")
	require.Equal(t, "~/data", value)
	require.Contains(t, talk, filepath.Join(start, "~/data"))

	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll(filepath.Join(p.env["HOME"], "~/data"), 0o700))
	value, talk = p.serverSetting("data", "data: ~/data")
	require.Empty(t, value)
	require.Contains(t, talk, filepath.Join(p.env["HOME"], "~/data"))

	t.Chdir(start)
	require.NoError(t, os.Mkdir(filepath.Join(p.env["HOME"], "data"), 0o700))
	value, talk = p.serverSetting("data", "data: ~/data")
	require.Empty(t, value)
	require.Contains(t, talk, "both")
}

func TestPathsInArgumentsAreExpanded(t *testing.T) {
	p := offline(t)
	p.env["HOME"] = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(p.env["HOME"], "a.csv"), []byte("a,1\n"), 0o600))
	out, _ := p.succeed(t, "import", "--dry-run", "~/a.csv")
	require.Contains(t, out, "would import 1 key")
}

// CFG-7
func TestRepeatedFlagsOverrideUnlessTheySelectData(t *testing.T) {
	used := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(used, "IDENTITY"), nil, 0o600))
	for _, line := range []string{
		"delete --prefix a --prefix b", "scan --prefix a --prefix b", "watch --prefix a --prefix b", "export --prefix a --prefix b",
		"scan --from a --from b", "cas k v --expect-version 1 --expect-version 2", "cas k v --expect-value a --expect-value b",
		"lease revoke --user a --user b", "get k --config a --config b",
	} {
		code, _, talk := offline(t).run(strings.Fields(line)...)
		require.Equal(t, exit.Usage, code, line)
		require.Contains(t, talk, "already given", line)
	}
	_, _, warning := offline(t).run("server", "--data", used, "--data", "b")
	require.Contains(t, warning, "warning: --data b replaces --data "+used+", which has data")

	p := newProgram(t)
	p.Put("a1", "v")
	out, _ := p.succeed(t, strings.Fields("scan --prefix a --prefix a --limit 1 --limit 0 -o json -o text --timeout 1ns --timeout 5m")...)
	require.Equal(t, "a1\tv\n", out)
}

func TestHabitsFromEtcdAndRedisLeadToTheRightCommand(t *testing.T) {
	p := newProgram(t)
	p.input = "SCAN user*"
	for line, want := range map[string]string{
		"set a 1":             "did you mean `holdfast put`?",
		"list":                "did you mean `holdfast scan`?",
		"get svc/ --prefix":   "`holdfast scan --prefix PREFIX`",
		"del svc/ --prefix":   "holdfast delete --prefix svc/",
		"watch svc/ --prefix": "holdfast watch --prefix svc/",
		"scan --prefix svc/*": `the prefix "svc/" selects`,
		"shell":               `the prefix "user" selects`,
		"incr a --keepttl":    "did you mean --keep-ttl?",
		"backup restore -":    "import --keyspace",
	} {
		_, _, talk := p.run(strings.Fields(line)...)
		require.Contains(t, talk, want, line)
	}
}
