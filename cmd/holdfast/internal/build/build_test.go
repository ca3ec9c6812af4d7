package build

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each way to build the program gives it a version, and a stamp takes precedence.
func TestVersionOfEachKindOfBuild(t *testing.T) {
	const pseudo = "v0.0.0-20260102030405-0123456789ab+dirty"
	clone := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		name, module  string
		settings      []debug.BuildSetting
		stamp, commit string
		want          string
	}{
		{"go run", "(devel)", nil, "", "", "holdfast " + release + " (go"},
		{"go install", "v1.2.3", nil, "", "", "holdfast v1.2.3 (go"},
		{"go build", pseudo, clone, "", "", "holdfast " + pseudo + " (commit 0123456789ab with changes, go"},
		{"make dist", "(devel)", nil, "v1.2.3", "fedcba9876543210", "holdfast v1.2.3 (commit fedcba987654, go"},
		{"stamp in a clone", pseudo, clone, "v1.2.3", "", "holdfast v1.2.3 (commit 0123456789ab with changes, go"},
	} {
		info := describe(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}, c.stamp, c.commit)
		require.Contains(t, info.String(), c.want, c.name)
	}
}
