package report_test

import (
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// overlapping records transactions that all overlap, by clients 1, 2, and so on.
func overlapping(txns ...[]history.TxnOp) *history.History {
	r := history.NewRecorder()
	var ids []history.OpID
	for i, ops := range txns {
		ids = append(ids, r.InvokeTxn(uint64(i+1), ops, 0))
	}
	for i, ops := range txns {
		r.CompleteTxn(ids[i], history.OK, ops, "", 0)
	}
	return r.History(history.Header{})
}

func missing(key string) history.TxnOp { return history.TxnOp{Kind: history.Get, Key: key} }
func put(key, value string) history.TxnOp {
	return history.TxnOp{Kind: history.Put, Key: key, Value: value}
}

func read(key, value string) history.TxnOp {
	return history.TxnOp{Kind: history.Get, Key: key, Value: value, Found: true}
}

// ring is a history in which each transaction missed the write of the next one.
func ring(n int) *history.History {
	var txns [][]history.TxnOp
	for i := range n {
		txns = append(txns, []history.TxnOp{missing(fmt.Sprint("k", (i+1)%n)), put(fmt.Sprint("k", i), "v")})
	}
	return overlapping(txns...)
}

// judged checks the transactions of a history and makes a report's data of it.
func judged(h *history.History) *report.Data {
	res := txn.Check(h, txn.Options{})
	return &report.Data{Title: "transactions", Verdict: verdict.Judge(res.Case()), History: h, Anomalies: res.Findings}
}

// drawings are the texts of each drawing in a page, and the number of its elements.
func drawings(t *testing.T, page string) (texts [][]string, elements int) {
	t.Helper()
	for _, part := range strings.Split(page, `<figure class="drawing">`)[1:] {
		svg, _, _ := strings.Cut(part, "<figcaption")
		svg, _, _ = strings.Cut(svg, "</figure>")
		var list []string
		for d := xml.NewDecoder(strings.NewReader(svg)); ; {
			token, err := d.Token()
			if token == nil {
				require.ErrorIs(t, err, io.EOF)
				break
			}
			switch x := token.(type) {
			case xml.StartElement:
				elements++
			case xml.CharData:
				if text := strings.TrimSpace(string(x)); text != "" {
					list = append(list, text)
				}
			}
		}
		texts = append(texts, list)
	}
	return texts, elements
}

// Goal: PAGE-3 and PAGE-5, each finding about transactions has its drawing: what each transaction
// read and wrote of the keys concerned, and in a cycle the reasons. Method: findings of several
// kinds in one history; two pages have the same bytes.
func TestFindingsAboutTransactionsAreDrawn(t *testing.T) {
	h := overlapping(
		[]history.TxnOp{missing("a"), put("b", "1"), put("else", "1")},
		[]history.TxnOp{missing("b"), put("a", "2")},
		[]history.TxnOp{put("x", "1"), put("y", "1")},
		[]history.TxnOp{{Kind: history.Scan, Key: "x", Pairs: []history.Pair{{Key: "x", Value: "1"}}}, missing("y")},
		[]history.TxnOp{read("nowhere", "ghost")},
		[]history.TxnOp{put("once", "1"), put("once", "2")},
		[]history.TxnOp{read("once", "1")},
	)
	d := judged(h)
	page := write(t, d)
	texts, _ := drawings(t, page)
	require.ElementsMatch(t, [][]string{
		{
			`read "a" before the other wrote`, `read "b" before the other wrote`,
			"transaction 1", "client 1", `read "a" = missing`, `wrote "b" = "1"`,
			"transaction 2", "client 2", `read "b" = missing`, `wrote "a" = "2"`,
		},
		{
			`the other read its "x"`, `read "y" before the other wrote`,
			"transaction 3", "client 3", `wrote "x" = "1"`, `wrote "y" = "1"`,
			"transaction 4", "client 4", `scanned "x"`, `- "x" = "1"`, `read "y" = missing`,
		},
		{"transaction 5", "client 5", `read "nowhere" = "ghost"`},
		{"transaction 6", "client 6", `wrote "once" = "1"`, `wrote "once" = "2"`, "transaction 7", "client 7", `read "once" = "1"`},
	}, texts)
	require.Equal(t, page, write(t, d))
	require.NotContains(t, page, `id="timeline"`, "there is nothing on it")
}

// Goal: PAGE-2, what clients write is text in drawings, too. Method: nasty keys and values: the
// drawing is well-formed, with as many elements as one of tame ones.
func TestDrawingsShowNastyTextAsText(t *testing.T) {
	skewed := func(s string) string {
		return write(t, judged(overlapping([]history.TxnOp{missing("a" + s), put("b"+s, s)}, []history.TxnOp{missing("b" + s), put("a"+s, s)})))
	}
	_, want := drawings(t, skewed("tame"))
	for _, s := range append(nasty, strings.Repeat("日本", 1000)) {
		texts, got := drawings(t, skewed(s))
		require.Len(t, texts, 1, "%q", s)
		require.Equal(t, want, got, "%q", s)
		for _, text := range texts[0] {
			require.LessOrEqual(t, len([]rune(text)), 48, "%q", s)
		}
	}
}

// Goal: long cycles show their beginning. Method: the longest one that is shown whole, and one
// more.
func TestLongCyclesAreCut(t *testing.T) {
	texts, _ := drawings(t, write(t, judged(ring(8))))
	require.Contains(t, texts[0], "transaction 8")
	texts, _ = drawings(t, write(t, judged(ring(9))))
	require.Contains(t, texts[0], "transaction 7")
	require.NotContains(t, texts[0], "transaction 8")
	require.Contains(t, texts[0], "2 more transactions")
}

// Single operations are drawn as transactions. A conditional write whose condition was not met has
// read.
func TestSingleOperationsAreDrawn(t *testing.T) {
	r := history.NewRecorder()
	do := func(in history.Input, res history.Result) {
		in.Key = "k"
		r.Complete(r.Invoke(1, in, 0), history.OK, res, "", 0)
	}
	do(history.Input{Kind: history.PutIfAbsent, Value: "1"}, history.Result{Swapped: true})
	do(history.Input{Kind: history.PutIfAbsent, Value: "2"}, history.Result{})
	texts, _ := drawings(t, write(t, judged(r.History(history.Header{}))))
	require.Equal(t, [][]string{{
		"had ended before the other began", `read "k" before the other wrote`,
		"operation 1", "client 1", `wrote "k" = "1"`, "operation 2", "client 1", `read "k" = missing`,
	}}, texts)
}

// A history from a file may number its operations in any order.
func TestOperationsAreFoundWhateverTheirIDs(t *testing.T) {
	h := lost("k", "v")
	for i := range h.Operations {
		h.Operations[i].ID = history.OpID(9 - i)
	}
	require.NoError(t, h.Validate())
	d := dataOf(h)
	require.EqualValues(t, 7, d.Findings[0].Operation)
	require.EqualValues(t, 2, payload(t, write(t, d))["findings"].([]any)[0].(map[string]any)["op"])

	for i := range h.Operations {
		h.Operations[i].Input = history.Input{Kind: history.PutIfAbsent, Key: "k", Value: fmt.Sprint(i)}
		h.Operations[i].Result = history.Result{Swapped: i == 0}
	}
	texts, _ := drawings(t, write(t, judged(h)))
	require.Subset(t, texts[0], []string{"operation 9", "operation 7"})
}
