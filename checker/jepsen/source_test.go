package jepsen

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
)

// The result does not depend on where the window ends. Method: pad a history so that the first
// window ends at each of its bytes.
func TestOperationsMaySpanWindows(t *testing.T) {
	const text = `[{:process 10, :type :invoke, :f :write, :value "ü\ud83d\ude00"} #_ {:a 1} ; comment` + "\n" +
		`#op{:process 10, :type :info, :f :write, :value 12345, :error #<Object a>}]`
	parse := func(cut int) *history.History {
		s := &source{parser: parser{text: []byte(text[:cut]), line: 1}, in: strings.NewReader(text[cut:])}
		f, err := s.file()
		require.NoError(t, err, cut)
		h, _, err := f.History(Options{})
		require.NoError(t, err, cut)
		return h
	}
	want := parse(len(text))
	require.Len(t, want.Operations, 1)
	for cut := range len(text) {
		require.Equal(t, want, parse(cut), cut)
	}
}

// repeated is an endless input.
type repeated struct {
	text string
	at   int
}

// Read implements io.Reader.
func (r *repeated) Read(p []byte) (int, error) {
	n := copy(p, r.text[r.at:])
	r.at = (r.at + n) % len(r.text)
	return n, nil
}

// EDN-5.
func TestEndlessInputIsRejected(t *testing.T) {
	const invoke = "{:process 0, :type :invoke, :f :read}\n"
	for _, c := range []struct{ begin, repeated, want string }{
		{"", "a", "longer than 32 MiB"},
		{"", strings.Repeat("log ", 30) + "\n", "this is no history"},
		{"", "[", "nested deeper"},
		{invoke, " ", "longer than 32 MiB"},
		{"", invoke, "line 2: process 0 begins an operation before"},
		{"", "0\t:ok\t:read\t1\n", "line 1: process 0 ends an operation that it never began"},
		{"", "{:type :invoke, :f :read}\n", "line 1001: more than 1000 operations without a :process"},
	} {
		_, err := Read(io.MultiReader(strings.NewReader(c.begin), &repeated{text: strings.Repeat(c.repeated, 1000)}))
		require.ErrorContains(t, err, c.want)
	}
	p := &parser{text: []byte("[1 2 3]"), forms: maxForms - 3}
	require.ErrorIs(t, p.form(), errForms)
}
