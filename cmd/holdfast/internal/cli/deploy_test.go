package cli_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// tlsMark begins the lines of cluster.yaml that are for encryption only.
const tlsMark = "# tls: "

// etcdMark begins those that serve a keyspace, which needs encryption.
const etcdMark = "# etcd: "

// The manifests in deploy/ use existing commands with valid settings. `config show` gets the
// arguments and variables of each container, as in Kubernetes: for an initial member of the cluster
// and for a later node, with and without encryption.
func TestManifestsHaveValidSettings(t *testing.T) {
	files, err := filepath.Glob("../../../../deploy/*.yaml")
	require.NoError(t, err)
	certs := filepath.Join(t.TempDir(), "certs")
	offline(t).succeed(t, "certs", "create", "--cluster", "holdfast", "--nodes", "1=localhost,4=localhost", "--users", "backup", "--dir", certs, "--ca-dir", certs+"-ca")
	commands := map[string]int{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		variants := []string{string(text)}
		if strings.Contains(string(text), tlsMark) {
			variants = append(variants, strings.ReplaceAll(string(text), tlsMark, ""))
		}
		if strings.Contains(string(text), etcdMark) {
			variants = append(variants, strings.NewReplacer(tlsMark, "", etcdMark, "").Replace(string(text)))
		}
		for _, variant := range variants {
			for _, args := range containers(t, variant) {
				for _, id := range []string{"1", "4"} {
					p := offline(t)
					p.env["HOLDFAST_ID"] = id
					values := strings.NewReplacer("$(JOB_COMPLETION_INDEX)", "3", "$(HOLDFAST_ID)", id, "$(NAMESPACE)", "default", "/tls/", certs+"/")
					shown, _ := p.succeed(t, strings.Fields("config show "+values.Replace(strings.Join(args, " ")))...)
					require.NotContains(t, shown, "$(")
				}
				commands[args[0]]++
			}
		}
	}
	require.Equal(t, map[string]int{"server": 3, "sim": 1, "backup": 2}, commands)
}

// containers are the arguments of the containers in a manifest.
func containers(t *testing.T, text string) (all [][]string) {
	t.Helper()
	for dec := yaml.NewDecoder(strings.NewReader(text)); ; {
		type pods struct {
			Template struct {
				Spec struct {
					Containers []struct{ Args []string }
				}
			}
		}
		var object struct {
			Spec struct {
				pods        `yaml:",inline"`
				JobTemplate struct{ Spec pods } `yaml:"jobTemplate"`
			}
		}
		err := dec.Decode(&object)
		if errors.Is(err, io.EOF) {
			return all
		}
		require.NoError(t, err)
		for _, c := range append(object.Spec.Template.Spec.Containers, object.Spec.JobTemplate.Spec.Template.Spec.Containers...) {
			all = append(all, c.Args)
		}
	}
}
