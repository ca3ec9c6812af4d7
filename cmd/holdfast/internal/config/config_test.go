package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

var known = config.Known{Commands: map[string][]string{
	"server": {"id", "listen", "peers"}, "get": {"endpoints", "timeout"},
}}

// parse resolves the settings of `server` from a command line, variables and a file.
func parse(t *testing.T, args []string, env map[string]string, file string) (map[string]config.Setting, error) {
	t.Helper()
	flags := pflag.NewFlagSet("server", pflag.ContinueOnError)
	flags.String("config", "", "")
	flags.Uint64("id", 7, "")
	flags.String("listen", "default:1", "")
	var peers []string
	config.ListVar(flags, &peers, "peers", []string{"default"}, "")
	flags.String("once", "", "")
	config.Argument(flags, "once")
	if file != "" {
		path := filepath.Join(t.TempDir(), "f.yaml")
		require.NoError(t, os.WriteFile(path, []byte(file), 0o600))
		args = append(args, "--config", path)
	}
	require.NoError(t, flags.Parse(args))
	list, err := config.Resolve("server", flags, func(name string) (string, bool) { v, ok := env[name]; return v, ok }, known)
	out := map[string]config.Setting{}
	for _, s := range list {
		s.Where = filepath.Base(s.Where)
		out[s.Name] = s
	}
	return out, err
}

// CFG-1: each source overrides the next, and the origin is reported. The strongest source of a
// setting is removed step by step.
func TestFlagsGoBeforeEnvironmentBeforeFileBeforeDefault(t *testing.T) {
	env := map[string]string{"HOLDFAST_LISTEN": "env:1"}
	section := "listen: top:1\nserver:\n  listen: file:1\n"
	for _, c := range []struct {
		args []string
		env  map[string]string
		file string
		want config.Setting
	}{
		{[]string{"--listen", "flag:1"}, env, section, config.Setting{Value: "flag:1", Source: "flag", Where: "--listen"}},
		{nil, env, section, config.Setting{Value: "env:1", Source: "env", Where: "HOLDFAST_LISTEN"}},
		{nil, map[string]string{"HOLDFAST_LISTEN": ""}, section, config.Setting{Value: "file:1", Source: "file", Where: "f.yaml:3"}},
		{nil, nil, "listen: top:1\n", config.Setting{Value: "top:1", Source: "file", Where: "f.yaml:1"}},
		{nil, nil, "", config.Setting{Value: "default:1", Source: "default", Where: "."}},
	} {
		got, err := parse(t, c.args, c.env, c.file)
		require.NoError(t, err)
		c.want.Name = "listen"
		require.Equal(t, c.want, got["listen"])
	}
}

// Lists and mappings of the file have the form that the flag accepts.
func TestFileTakesListsAndMappings(t *testing.T) {
	got, err := parse(t, nil, nil, "server:\n  id: 3\n  peers: {1: a:1, 2: b:2}\nendpoints: [x:1, y:2]\n")
	require.NoError(t, err)
	require.Equal(t, "1=a:1,2=b:2", got["peers"].Value)
	require.Equal(t, "3", got["id"].Value)
}

// CFG-5: a list means the same in every notation and from every source. The same three values are
// given as people, YAML, compose files and Windows write them.
func TestListsAreTheSameInAllForms(t *testing.T) {
	const want = "1=a:1,2=b:2,3=c:3"
	for _, text := range []string{
		want, "1=a:1, 2=b:2, 3=c:3", "1=a:1 2=b:2 3=c:3", "1=a:1\n2=b:2\n3=c:3\n", "1=a:1\r\n2=b:2\r\n3=c:3\r\n", "1=a:1,\n2=b:2,\n3=c:3",
		`"1=a:1,2=b:2,3=c:3"`, `"1=a:1","2=b:2","3=c:3"`, "\t1=a:1\t2=b:2\n\n3=c:3",
	} {
		got, err := parse(t, []string{"--peers", text}, nil, "")
		require.NoError(t, err, "%q", text)
		require.Equal(t, want, got["peers"].Value, "%q", text)
		got, err = parse(t, nil, map[string]string{"HOLDFAST_PEERS": text}, "")
		require.NoError(t, err, "%q", text)
		require.Equal(t, want, got["peers"].Value, "%q", text)
	}
	for _, file := range []string{
		"peers: |\n  1=a:1\n  2=b:2\n  3=c:3\n", "peers: >\n  1=a:1\n  2=b:2\n  3=c:3\n", "peers:\n- 1=a:1\n- 2=b:2\n- 3=c:3\n",
		"peers:\n- |\n  1=a:1\n  2=b:2\n- 3=c:3\n", "peers:\n  1: a:1\n  2: b:2\n  3: c:3\n", "peers:\r\n  - 1=a:1\r\n  - 2=b:2\r\n  - 3=c:3\r\n",
		"\ufeffpeers: 1=a:1 2=b:2 3=c:3",
	} {
		got, err := parse(t, nil, nil, file)
		require.NoError(t, err, "%q", file)
		require.Equal(t, want, got["peers"].Value, "%q", file)
	}
	got, err := parse(t, []string{"--peers", "1=a:1", "--peers", "2=b:2\n3=c:3"}, nil, "")
	require.NoError(t, err)
	require.Equal(t, want, got["peers"].Value)
	for _, text := range []string{"1=a:1,,3=c:3", "1=a:1,2=b:2,", ",1=a:1"} {
		_, err := parse(t, nil, map[string]string{"HOLDFAST_PEERS": text}, "")
		require.ErrorContains(t, err, "of the list is empty", "%q", text)
	}
}

// The line break at the end of a file or block is not part of a value. Sections may be empty.
func TestValuesAreTrimmed(t *testing.T) {
	got, err := parse(t, nil, map[string]string{"HOLDFAST_ID": "5\r"}, "listen: |\n  a:1\nserver:\n  # id: 3\n---\n")
	require.NoError(t, err)
	require.Equal(t, "a:1", got["listen"].Value)
	require.Equal(t, "5", got["id"].Value)
}

// CFG-2, CFG-3: mistakes are usage errors that name the place and the remedy.
func TestMistakesInSettingsAreExplained(t *testing.T) {
	for file, reason := range map[string]string{
		"lissten: x\n":                `line 1: "lissten" is not a setting of any command; did you mean "listen"?`,
		"server:\n  endpoints: x":     `line 2: "endpoints" is not a setting of command server`,
		"server:\n  id: many\n":       `invalid value "many" of id in `,
		"- a\n":                       "line 1: expected `name: value`",
		"peers: {1: [a]}\n":           "values may not be nested",
		"a: b: c\n":                   "not valid YAML",
		"id: 1\nlisten: a:1\nid: 2\n": `line 3: "id" is set twice, first in line 1`,
		"server:\n  id: 1\n  id: 2\n": `line 3: "id" is set twice, first in line 2`,

		"server:\n  id: 1\nserver:\n  listen: a:1\n": `line 3: "server" is set twice, first in line 1`,
		"peers:\n  1: a:1\n  1: b:1\n":               `line 3: "1" is set twice, first in line 2`,
		"id: 1\n---\nid: 2\n":                        "line 3: the file must be one YAML document",
		"server:\n\tid: 1\n":                         "line 2: not valid YAML: the line is indented with a tab",
		"listen: Z\xfcrich:1\n":                      "line 1: not valid YAML: the line is not UTF-8",
		"id: 1\nlisten: [a:1, b:1]\n":                "f.yaml:2 takes one value",
		"server:\n  id: # which?\n":                  `invalid value "" of id in `,
		"peers: [a:1, \"\", b:1]\n":                  "value 2 of the list is empty",
	} {
		_, err := parse(t, nil, nil, file)
		require.ErrorContains(t, err, reason, file)
		require.Equal(t, exit.Usage, exit.Code(err))
	}
	_, err := parse(t, []string{"--config", "/nonexistent/f.yaml"}, nil, "")
	require.ErrorContains(t, err, "/nonexistent/f.yaml")
	_, err = parse(t, nil, map[string]string{"HOLDFAST_ID": "x"}, "")
	require.ErrorContains(t, err, "HOLDFAST_ID")
	require.Equal(t, exit.Usage, exit.Code(err))
}

// CFG-4: arguments are not taken from the environment.
func TestArgumentsAreNoSettings(t *testing.T) {
	got, err := parse(t, nil, map[string]string{"HOLDFAST_ONCE": "x"}, "")
	require.NoError(t, err)
	require.NotContains(t, got, "once")
}

// A misspelt variable is reported.
func TestStrangeVariablesAreFound(t *testing.T) {
	require.Equal(t, []string{"HOLDFAST_ENDPOINT, did you mean HOLDFAST_ENDPOINTS?", "HOLDFAST_QQQQQQ"}, config.UnknownVariables(
		[]string{
			"HOLDFAST_ENDPOINT=x", "HOLDFAST_QQQQQQ=1", "HOLDFAST_CONFIG=f", "HOLDFAST_ID=1", "PATH=/",
			"HOLDFAST_SERVICE_HOST=10.0.0.1", "HOLDFAST_PORT=tcp://10.0.0.1:7001", "HOLDFAST_PORT_7001_TCP_ADDR=10.0.0.1", "HOLDFAST_SERVICE_PORT_GRPC=7001",
		}, known))
}
