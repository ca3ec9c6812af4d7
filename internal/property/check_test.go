package property

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// The test runs itself in other processes, which print their cases.
func TestCasesRepeatUnlessAnotherSeedIsChosen(t *testing.T) {
	const asChild = "PROPERTY_TEST_CHILD"
	if os.Getenv(asChild) != "" {
		Check(t, func(t *rapid.T) { fmt.Println("case", rapid.Uint64().Draw(t, "number")) })
		return
	}
	cases := func(flags ...string) []string {
		child := exec.Command(os.Args[0], flags...)
		child.Env = append(os.Environ(), asChild+"=1")
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return regexp.MustCompile(`case \d+`).FindAllString(string(out), -1)
	}
	t.Setenv("RAPID_SEED", "2")
	byVariable := cases()
	require.NoError(t, os.Unsetenv("RAPID_SEED"))
	require.Equal(t, byVariable, cases("-rapid.seed=2"))
	require.NotEqual(t, byVariable, cases())
	require.Equal(t, cases("-rapid.seed=1"), cases())
}
