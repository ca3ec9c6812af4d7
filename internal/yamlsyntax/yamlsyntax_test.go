package yamlsyntax_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/yamlsyntax"
)

func TestTheLineOfAMistakeIsFound(t *testing.T) {
	const head = "# A node.\nserver:\n"
	const tail = "  cluster: mine\n  peers:\n    1: a:1\n    2: b:1\n  data: d\n"
	for _, c := range []struct {
		text    string
		line    int
		problem string
	}{
		{head + tail, 0, ""},
		{head + tail + "  # comment\n   new: no\n  zone: a\n", 9, "not indented like line 7"},
		{head + tail + " new: no\n  zone: a\n", 8, "not indented like line 7"},
		{head + tail + "   new: no", 8, "not indented like line 7"},
		{head + "   id: 1\n" + tail, 3, "not indented like line 4"},
		{head + "   id: 1\n" + tail + "   new: no\n", 3, "not indented like line 4"},
		{head + "  id 1\n" + tail, 3, ""},
		{head + "  id:1\n" + tail, 3, ""},
		{head + tail + "  id 1\n  zone: a\n", 8, "':'"},
		{head + tail + "  zone: \"a\n  id: 1\n", 8, ""},
		{head + "  zone: \"a\n  listen: \"b:1\"\n" + tail, 3, ""},
		{head + tail + "  join: [a:1, b:1\n  id: 1\n  zone: a\n", 8, "']'"},
		{head + tail + "  listen: [::]:7001\n  id: 1\n", 8, ""},
		{head + tail + "  zone: *a\n  id: 1\n", 8, "anchor"},
		{head + tail + "\tid: 1\n", 8, "tab"},
		{head + tail + "  zone: Z\xfcrich\n  id: 1\n", 8, "UTF-8"},
		{"start: {here}/server --port 1\nnodes: 3\n", 1, ""},
		{"nodes: 3\nstart: {here}/server --port 1\nseed: 1\n", 2, ""},
	} {
		line, problem := yamlsyntax.Locate([]byte(c.text))
		require.Equal(t, c.line, line, "%s\n%s", problem, c.text)
		require.Contains(t, problem, c.problem, c.text)
	}
}
