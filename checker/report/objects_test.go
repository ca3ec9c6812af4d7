package report_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// lostAppend is a list whose read lacks an append. The operations are not sorted by their calls.
func lostAppend(object, value string) []objects.Operation {
	return []objects.Operation{
		{Client: 2, Object: object, Action: objects.Read, Call: 5, Return: 6},
		{Client: 3, Object: object, Action: objects.Append, Value: value + "2", Call: 3, Return: objects.Never},
		{Client: 1, Object: object, Action: objects.Append, Value: value, Call: 1, Return: 2},
	}
}

func objectDataOf(t *testing.T, ops []objects.Operation) *report.ObjectData {
	t.Helper()
	r, err := objects.Check(objects.List, ops, objects.Options{})
	require.NoError(t, err)
	return &report.ObjectData{Title: "a history", Verdict: verdict.Judge(r.Case()), Model: objects.List, Operations: ops, Findings: r.Findings}
}

func writeObjects(t *testing.T, d *report.ObjectData) string {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, report.WriteObjects(&b, d))
	return b.String()
}

// Goal: PAGE-3 and PAGE-5 for objects: the report has the verdict, the finding with the positions
// of its operations, and the history by client. Method: a lost append, with and without positions.
func TestObjectReportShowsFindingAndHistory(t *testing.T) {
	ops := lostAppend("jobs", "a")
	page := writeObjects(t, objectDataOf(t, ops))
	require.Equal(t, []any{"3", "2", "1"}, payload(t, page)["ops"].(map[string]any)["ref"])
	require.Contains(t, page, `<th scope="row">3</th><td>1</td><td><code>append(&#34;a&#34;)</code>`)

	for i := range ops {
		ops[i].Position = history.Position{Line: 1, Index: int64(70 + i), Indexed: true}
	}
	d := objectDataOf(t, ops)
	d.Summary, d.Facts = "No weaker level holds.", []report.Fact{{Name: "file", Value: "jobs.edn"}}
	d.Replay = []report.Replay{{Command: "holdfast check history jobs.edn"}}
	page = writeObjects(t, d)
	for _, want := range []string{
		`<header class="violation">`, "No weaker level holds.", "jobs.edn", "holdfast check history", "list &#34;jobs&#34;",
		"a read (operation :index 70) lacks", `<th scope="row">:index 72</th>`, "read() = []", `data-finding="0"`,
	} {
		require.True(t, strings.Contains(page, want), want)
	}
	require.True(t, page == writeObjects(t, d))

	p := payload(t, page)
	columns := p["ops"].(map[string]any)
	require.Equal(t, []any{"1", "2", "3"}, p["clients"])
	require.Equal(t, []any{0.0, 2.0, 1.0}, columns["client"])
	require.Equal(t, []any{1.0, 2.0, 2.0}, columns["at"])
	require.Equal(t, []any{1.0, -1.0, 1.0}, columns["took"])
	require.Equal(t, []any{map[string]any{"op": 2.0, "related": []any{0.0}}}, p["findings"])
}

// Goal: a report says what a pass means. Method: every model at each of its levels has a sentence
// of its own, also for an empty history.
func TestObjectReportExplainsEveryModel(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range objects.Models {
		for _, level := range m.Levels() {
			page := writeObjects(t, &report.ObjectData{Model: m, Consistency: level, Verdict: verdict.Verdict{Outcome: verdict.Pass}})
			_, rest, found := strings.Cut(page, "Checked:</span>")
			sentence, _, _ := strings.Cut(rest, "</p>")
			require.True(t, found && !seen[sentence], "%s at %s", m, level)
			require.Equal(t, level == consistency.Eventual, strings.Contains(sentence, "Eventual"))
			seen[sentence] = true
		}
	}
}

// Goal: PAGE-1 and PAGE-2 for objects. Method: pages with nasty names, values and sentences have as
// many tags as tame ones.
func TestObjectPagesShowOnlyText(t *testing.T) {
	pages := func(s string) []string {
		d := objectDataOf(t, lostAppend(s+"o", s+"v"))
		d.Title, d.Summary, d.Findings[0].Why = s, s+".", s
		var finding bytes.Buffer
		require.NoError(t, report.WriteObjectFinding(&finding, &d.Findings[0]))
		return []string{writeObjects(t, d), finding.String()}
	}
	tame := pages("tame")
	for _, page := range tame {
		require.True(t, strings.Contains(page, "append(&#34;tamev&#34;)"))
		require.NotRegexp(t, `src=|https?:|@import|url\(|<link`, page)
	}
	for _, s := range nasty {
		for i, page := range pages(s) {
			require.Equal(t, strings.Count(tame[i], "<"), strings.Count(page, "<"), "%q", s)
			require.True(t, utf8.ValidString(page) && !strings.Contains(page, "\u202e"), "%q", s)
		}
	}
}

// Goal: PAGE-4 for objects. Method: more operations and findings than a report keeps, with long
// values that grow when they are escaped. The timeline has the operations of the first finding, and
// their neighbors.
func TestLargeObjectHistoriesStayWithinTheBound(t *testing.T) {
	const n = 130_000
	ops := make([]objects.Operation, n)
	for i := range ops {
		ops[i] = objects.Operation{Client: i, Action: objects.Add, Number: int64(i), Call: int64(2*i + 1), Return: int64(2*i + 2)}
		if i >= n-1000 {
			ops[i].Action, ops[i].Value = objects.Put, fmt.Sprint(i, strings.Repeat("<", 100))
		}
	}
	d := &report.ObjectData{Model: objects.String, Operations: ops, Verdict: verdict.Verdict{Outcome: verdict.Violated}}
	for i := range 1000 {
		d.Findings = append(d.Findings, objects.Finding{Object: strconv.Itoa(i), Why: strings.Repeat("&", 5000), Operations: ops[n-1000:]})
	}
	page := writeObjects(t, d)
	require.Less(t, len(page), report.MaxBytes)
	for _, want := range []string{"800 more violations are left out", "The finding has 960 more operations", "The timeline shows the operations of the findings"} {
		require.True(t, strings.Contains(page, want), want)
	}
	data := payloadText(page)
	var refs []string
	for i := -100; i < 140; i++ {
		refs = append(refs, strconv.Itoa(n-999+i))
	}
	require.True(t, strings.Contains(data, strings.Join(refs, `","`)))
}
