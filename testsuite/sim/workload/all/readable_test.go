package all_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

func encodedWithOnePut(t *testing.T) (*plan.Plan, string) {
	p := plan.Draw(1)
	p.Settings.Heartbeat = 1500 * time.Microsecond
	p.Operations = []plan.Operation{{At: 250 * time.Microsecond, Client: 1, Kind: history.Put, Key: "k", Value: `a "[{,: \`}}
	var file strings.Builder
	require.NoError(t, p.Encode(&file))
	return p, file.String()
}

func TestPlanFilesHaveDurationsAndNames(t *testing.T) {
	p, file := encodedWithOnePut(t)
	require.Contains(t, file, "\n"+`    "heartbeat": "1.5ms",`+"\n")
	require.Contains(t, file, "\n"+`    {"at": "250us", "client": 1, "kind": "put", "key": "k", "value": "a \"[{,: \\"}`+"\n")
	again, err := plan.Decode(strings.NewReader(file))
	require.NoError(t, err)
	require.Equal(t, p, again)
}

func TestPlanFilesWithNumbersStillLoad(t *testing.T) {
	p, file := encodedWithOnePut(t)
	file = strings.NewReplacer(`"1.5ms"`, "1500000", `"at": "250us", "client": 1, "kind": "put"`, `"at": 250000, "client": 1, "kind": 2`).Replace(file)
	again, err := plan.Decode(strings.NewReader(file))
	require.NoError(t, err)
	require.Equal(t, p, again)
}

func TestMistakesInPlanFilesAreExplained(t *testing.T) {
	_, file := encodedWithOnePut(t)
	for _, c := range []struct{ old, new, want string }{
		{`"1.5ms"`, `"1.5 ms"`, `"1.5 ms" is not a duration: write it like "250ms"`},
		{`"1.5ms"`, `1.5`, `1.5 is not a duration`},
		{`"kind": "put", "key": "k"`, `"kind": "set", "key": "k"`, `"set" is not an operation: use one of get, put, erase`},
	} {
		_, err := plan.Decode(strings.NewReader(strings.Replace(file, c.old, c.new, 1)))
		require.ErrorContains(t, err, c.want)
	}
}
