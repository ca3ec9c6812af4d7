package history

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Input that would exhaust memory or never end is rejected without reading all of it.
func TestOversizedInputIsRejectedEarly(t *testing.T) {
	const header = `{"format":"holdfast-history","version":2}` + "\n"
	const operation = `{"id":1,"client":1,"kind":"get","key":"k","call":1,"outcome":"unknown"}` + "\n"
	for want, text := range map[string]string{
		"line 2: the line is longer":     strings.Repeat("a", MaxLine+1<<20),
		"MiB of blank lines":             strings.Repeat(strings.Repeat(" ", 1023)+"\n", MaxLine>>10+1<<10),
		"line 2: the input is too large": `{"ops":[` + strings.Repeat("{},", 300_000) + "{}]}\n" + strings.Repeat("\n", 1<<20),
		"the id 1 is used twice":         strings.Repeat(operation, 10_000),
	} {
		in := strings.NewReader(header + text)
		_, err := Read(in)
		require.ErrorContains(t, err, want)
		require.Positive(t, in.Len(), want)
	}
}
