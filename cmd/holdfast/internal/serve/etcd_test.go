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
		`keyspace "k8s" twice`:       {listen: append([]string{"k8s=127.0.0.1:2380"}, local...)},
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
