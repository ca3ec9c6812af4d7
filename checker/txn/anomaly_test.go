package txn_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/stretchr/testify/require"
)

// scene records transactions, one a line, with operations separated by commas: "r x 1" reads,
// "r x -" finds nothing, "r x [1 2]" reads a list, "w x 1" writes, "a x 1" appends, "e x" removes
// what it finds, "s x a=1 b=2" scans; "@3" after a value is its version. A line may begin with
// "failed:" or "unknown:". All overlap, but an empty line waits for those before it.
func scene(t *testing.T, text string) *history.History {
	r := history.NewRecorder()
	for _, part := range strings.Split(strings.TrimSpace(text), "\n\n") {
		var done []func()
		for line := range strings.Lines(part) {
			outcome := history.OK
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "failed:"); ok {
				outcome, line = history.Failed, rest
			} else if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "unknown:"); ok {
				outcome, line = history.Unknown, rest
			}
			var ops []history.TxnOp
			for _, op := range strings.Split(line, ",") {
				ops = append(ops, sceneOp(t, op))
			}
			id := r.InvokeTxn(1, ops, 0)
			done = append(done, func() { r.CompleteTxn(id, outcome, ops, "", 0) })
		}
		for _, complete := range done {
			complete()
		}
	}
	return r.History(history.Header{})
}

func sceneOp(t *testing.T, text string) history.TxnOp {
	f := strings.Fields(text)
	op := history.TxnOp{Key: f[1]}
	value := strings.Join(f[2:], " ")
	value, version, _ := strings.Cut(value, "@")
	if version != "" {
		n, err := strconv.ParseUint(version, 10, 64)
		require.NoError(t, err)
		op.Version = n
	}
	switch f[0] {
	case "r":
		op.Kind, op.Found = history.Get, value != "-"
		if list, ok := strings.CutPrefix(value, "["); ok {
			op.List = strings.Fields(strings.TrimSuffix(list, "]"))
		} else if op.Found {
			op.Value = value
		}
	case "w":
		op.Kind, op.Value = history.Put, value
	case "a":
		op.Kind, op.Value = history.Append, value
	case "e":
		op.Kind, op.Found = history.Erase, true
	case "s":
		op.Kind = history.Scan
		for _, pair := range f[2:] {
			key, value, _ := strings.Cut(pair, "=")
			op.Pairs = append(op.Pairs, history.Pair{Key: key, Value: value})
		}
	default:
		t.Fatal(text)
	}
	return op
}

// Goal: the anomalies of the literature are found, by their names (SER-6). Method: the smallest
// history of each and, for some, a valid history that differs in one response.
func TestKnownAnomaliesHaveTheirNames(t *testing.T) {
	for text, want := range map[string]string{
		"w x 1@1, w y 1@2 \n w x 2@2, w y 2@1":           "G0",
		"failed: w x 1 \n r x 1":                         "G1a",
		"w x 1, w x 2 \n r x 1":                          "G1b",
		"a x 1, a x 2 \n r x [1]":                        "G1b",
		"w x 1, r y 1 \n w y 1, r x 1":                   "G1c",
		"a x 1, r y [1] \n a x 2, a y 1 \n r x [1 2]":    "G1c",      // from Elle's README
		"w x 1, w y 1 \n r x 1, r y -":                   "G-single", // read skew
		"r x -, w x 1 \n r x -, w x 2":                   "lost-update",
		"r x -@0, w x 1@1 \n r x -, w x 2@2":             "lost-update",   // the same with versions
		"w x 0 \n r x 0, w x 1 \n r x 0, w x 2":          "lost-update",   // and of a value
		"w x 1@1 \n e x -@2 \n e x -@3":                  "G-single",      // two removed the same
		"r x -, r y -, w x 1 \n r x -, r y -, w y 1":     "G2",            // write skew
		"s k, w k1 a \n s k, w k2 b":                     "G2",            // phantoms
		"w x 1 \n w y 1 \n r x 1, r y - \n r x -, r y 1": "G-nonadjacent", // long fork
		"w x 1 \n\n r x -":                               "G-single with real time",
		"w x 1 \n\n w x 2 \n\n r x 1":                    "G-single with real time",
		"r x 1 \n\n w x 1":                               "G1c with real time",
		"w x 1@2 \n\n w x 2@1":                           "G0 with real time",
		"w x 1 \n\n w y 1 \n\n r x -, r y 1":             "G-single with real time",
		"w x 1 \n\n e x -@3 \n\n r x 1":                  "G-single with real time",
		"w x 1 \n r x -, r x 1":                          "internal", // a non-repeatable read
		"a x 1, a x 2 \n r x [2 1]":                      "incompatible-lists",
		"a x 1, a x 2 \n a x 3 \n r x [1 3]":             "G0",
		"a x 1 \n a x 1 \n r x [1 1]":                    "",
		"a x 1 \n a x 1 \n r x [1 1 1]":                  "duplicate",
		"w x 1, r x 1@5, w x 2 \n r x 2@5":               "",
		// The second transaction missed only the first one, whose append the third one saw.
		"a x 1 \n r x -, a y 2 \n r x [1], a y 1, r y [1]": "G-single",
		"w x 1, r x -":                         "internal",
		"r x 1, w x 1":                         "internal",
		"a x 1, r x [2]":                       "internal",
		"r x 1":                                "never-written",
		"r x [1]":                              "never-written",
		"w x 1@1 \n r x 1@2":                   "wrong-version",
		"w x 1@1 \n w x 2@1":                   "wrong-version",
		"a x 1 \n a x 2 \n r x [1] \n r x [2]": "incompatible-lists",
		"a x 1 \n r x [1 1]":                   "duplicate",
		"w x 1, w y 1 \n r x 1, r y 1":         "",
		"r x -, w x 1 \n r x 1, w x 2":         "",
		"r x -, r y -, w x 1 \n r x 1, r y -, w y 1":     "",
		"s k, w k1 a \n s k k1=a, w k2 b":                "",
		"w x 1 \n w y 1 \n r x 1, r y - \n r x 1, r y 1": "",
		"w x 1 \n r x -": "",
		"unknown: w x 1, w y 1 \n\n r x 1, r y 1":     "",
		"unknown: w x 1, w y 1 \n\n r x 1 \n\n r y -": "G-single with real time",
		"unknown: w x 1, w y 1 \n\n r x -":            "",
	} {
		res := txn.Check(scene(t, text), txn.Options{})
		require.Empty(t, res.Undecided, text)
		if want == "" {
			require.Empty(t, res.Findings, text)
			continue
		}
		require.NotEmpty(t, res.Findings, text)
		require.Equal(t, want, res.Findings[0].Name(), "%s\n%s", text, res.Findings[0].Message)
	}
}

// Goal: SER-1, a list with an element that nobody appended is not also called a duplicate. Method:
// next to it an element of the first write of the history.
func TestUnwrittenElementsAreNoDuplicates(t *testing.T) {
	res := txn.Check(scene(t, "a x 1 \n r x [9 1]"), txn.Options{})
	require.Len(t, res.Findings, 1)
	require.Equal(t, "never-written", res.Findings[0].Name())
}

// Goal: SER-1, at snapshot isolation a delete of a missing key conflicts with nothing, even if the
// history does not say that the key was missing. Method: a transaction with an unknown outcome
// deletes a key that another one inserts after its snapshot, and the key survives.
func TestDeleteOfAMissingKeyIsNotAWrite(t *testing.T) {
	const text = "w x 1, w y 1 \n unknown: e x, w z 1 \n r y 1, r z - \n r z 1, r x 1"
	options := txn.Options{Consistency: consistency.SnapshotIsolation}
	res := txn.Check(scene(t, text), options)
	require.Empty(t, res.Findings)
	require.Empty(t, res.Undecided)
	require.NotEmpty(t, txn.Check(scene(t, strings.Replace(text, "e x", "w x 2", 1)), options).Findings)
}

// Goal: an anomaly is reported once, although several reads show it. Method: repeat the read.
func TestRepeatedReadsGiveOneFinding(t *testing.T) {
	for _, text := range []string{"w x 1, r x -, r x -", "r x -, w x 1 \n r x -, r x -, w x 2"} {
		require.Len(t, txn.Check(scene(t, text), txn.Options{}).Findings, 1, text)
	}
}

// Goal: SER-6, a long cycle is explained by a short one. Method: a stale read that a chain of
// transactions contradicts, also without real time.
func TestLongCyclesAreShortened(t *testing.T) {
	text := "w x 0, w k0 1"
	for i := range 6 {
		text += "\n\n r k" + strconv.Itoa(i) + " 1, w k" + strconv.Itoa(i+1) + " 1"
	}
	res := txn.Check(scene(t, text+"\n\n r k6 1, r x -"), txn.Options{})
	require.Len(t, res.Findings, 1)
	f := res.Findings[0]
	require.Equal(t, "G-single", f.Name())
	require.Equal(t, []history.OpID{8, 1}, f.Transactions)
	require.Equal(t, 8, f.Whole)
}

// Goal: SER-6, a fractured read is shown with its reader and both writers, although the history
// leaves open which of them wrote first. Method: the smallest such history.
func TestFracturedReadShowsTheReader(t *testing.T) {
	h := scene(t, "w x 1, w y 1 \n w x 2, w y 2 \n r x 1, r y 2")
	res := txn.Check(h, txn.Options{})
	require.Len(t, res.Findings, 1)
	require.Equal(t, `G-single: a transaction missed a part of what came before it
  transaction 3, client 1: get "x" = "1", get "y" = "2"
  transaction 2, client 1: put "x" "2", put "y" "2"
  transaction 1, client 1: put "x" "1", put "y" "1"
  - transaction 3 read "x" before transaction 2 wrote it
  - transaction 3 read what transaction 2 wrote to "y"
  This cycle assumes that transaction 1 wrote "x" before transaction 2 did. Every alternative has a cycle too.`,
		txn.Explain(h, &res.Findings[0]))
	require.Equal(t, "The strongest level that this history satisfies is read-committed.", res.Strongest())
}

// Goal: SER-6, real time is not blamed in a history that is not serializable. Method: a history
// whose facts have a cycle only with real time, but which has no serial order at all.
func TestRealTimeIsBlamedOnlyIfSerializable(t *testing.T) {
	res := txn.Check(scene(t, "w x 1, w y 1 \n r x -, w y 2 \n\n r x 1, r y 2"), txn.Options{})
	require.Len(t, res.Findings, 1)
	require.Equal(t, "G-single", res.Findings[0].Name())
	require.Equal(t, []history.OpID{3}, res.Findings[0].Related, "the read that rules out the other order")
}
