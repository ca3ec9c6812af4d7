package testsize

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheEnvironmentSelectsTheSize(t *testing.T) {
	for _, c := range []struct {
		tests, long string
		want        Size
	}{
		{"", "", Default}, {"default", "", Default}, {"full", "", Full}, {"long", "", Long}, {"", "1", Long}, {"full", "1", Full},
	} {
		t.Setenv(Variable, c.tests)
		t.Setenv("HOLDFAST_LONG", c.long)
		require.Equal(t, c.want, Pick(Default, Full, Long))
		require.Equal(t, c.want != Default, AtLeast(Full))
		ran := false
		t.Run("full", func(t *testing.T) {
			Require(t, Full)
			ran = true
		})
		require.Equal(t, c.want != Default, ran)
	}
	t.Setenv(Variable, "ful")
	require.PanicsWithValue(t, `HOLDFAST_TESTS is "ful", but must be default, full or long`, func() { AtLeast(Full) })
}
