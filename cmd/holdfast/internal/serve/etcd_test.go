package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// Goal: a mistake in the settings of etcd's API is a usage error that names it.
func TestMistakesInKeyspaceSettingsAreExplained(t *testing.T) {
	local := []string{"k8s=127.0.0.1:2379"}
	for want, o := range map[string]etcdOptions{
		"not the name of a keyspace": {listen: []string{"K8s/prod=127.0.0.1:2379"}},
		"of the form HOST:PORT":      {listen: []string{"k8s=http://127.0.0.1:2379"}},
		"2379":                       {listen: []string{"k8s=2379"}},
		"other machines could reach": {listen: []string{"k8s=0.0.0.0:2379"}},
		"127.0.0.1:2379 twice":       {listen: append([]string{"pg=127.0.0.1:2379"}, local...)},
		`"k8s" and "pg" to n:1`:      {listen: append([]string{"pg=127.0.0.1:2479"}, local...), advertise: []string{"k8s=http://n:1", "pg=https://n:1"}},
		"is not a NAME=PORT":         {listen: local, confirm: []string{"k8s=2479"}},
		"is not NAME=http":           {listen: local, advertise: []string{"k8s=node1:2379"}},
		"does not serve":             {listen: local, advertise: []string{"pg=http://node1:2379"}},
		"at least 100ms":             {listen: []string{"127.0.0.1:2379"}, progress: -time.Minute},
	} {
		o.progress += time.Minute
		_, err := o.keyspaces(false, false, "")
		require.ErrorContains(t, err, want)
		require.Equal(t, exit.Usage, exit.Code(err), want)
	}
	open := etcdOptions{listen: []string{"k8s=0.0.0.0:2379"}, progress: time.Minute}
	for _, closed := range []bool{false, true} {
		_, err := open.keyspaces(closed, !closed, "")
		require.NoError(t, err)
	}
}
