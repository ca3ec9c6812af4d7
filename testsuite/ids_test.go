package testsuite_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/mutants"
)

// sources are the Go files of the module with such a name.
func sources(t *testing.T, suffix string) map[string]string {
	texts := map[string]string{}
	require.NoError(t, filepath.WalkDir("..", func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, suffix) {
			return err
		}
		text, err := os.ReadFile(path)
		texts[path] = string(text)
		return err
	}))
	return texts
}

// Goal: an ID names either an invariant or a planted bug. Method: compare the prefixes of the IDs
// in doc.go files with each other and with those of the catalogue.
func TestIDsNameOneThing(t *testing.T) {
	packages := map[string]string{} // by the prefix of their invariants
	for path, text := range sources(t, "doc.go") {
		for _, id := range regexp.MustCompile(`(?m)^//\s+(([A-Z]+)-\d+) `).FindAllStringSubmatch(text, -1) {
			other, known := packages[id[2]]
			require.True(t, !known || other == path, "%s and %s both have ids that begin with %s", path, other, id[2])
			packages[id[2]] = path
		}
	}
	all, err := mutants.All()
	require.NoError(t, err)
	for _, m := range all {
		prefix, _, _ := strings.Cut(m.ID, "-")
		require.NotContains(t, packages, prefix, "%s is a planted bug, and %s begins the ids of invariants", m.ID, prefix)
	}
}
