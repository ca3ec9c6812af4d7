package cli_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// --version prints the same as the command in each format, and is not a setting.
func TestVersionFlag(t *testing.T) {
	p := offline(t)
	for _, format := range []string{"text", "json", "raw"} {
		want, _ := p.succeed(t, "version", "-o", format)
		got, _ := p.succeed(t, "--version", "-o", format)
		require.Equal(t, want, got)
	}
	p.env["HOLDFAST_VERSION"] = "true"
	out, _ := p.succeed(t)
	require.Contains(t, out, "Usage:")
}
