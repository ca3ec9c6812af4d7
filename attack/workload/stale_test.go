package workload

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
)

// sequential checks operations of one client that follow each other. The last one is a final read.
func sequential(t *testing.T, o Options, entries ...Entry) *Checked {
	for i := range entries {
		e := &entries[i]
		e.ID, e.Client, e.Node, e.Op.Key, e.Final = i+1, 1, 1, "k", i == len(entries)-1
		e.Call, e.Return = int64(2*i+1), int64(2*i+2)
		if e.Error == "" {
			e.Outcome = history.OK
		}
	}
	w, err := New(o)
	require.NoError(t, err)
	return w.Check(t.Context(), &Run{Entries: entries, Nodes: 2, Clients: 1})
}

func wrote(kind driver.Kind, value string) Entry {
	return Entry{Op: driver.Op{Kind: kind, Value: value}}
}

func readValue(value string) Entry {
	return Entry{Op: driver.Op{Kind: driver.Read}, Result: driver.Result{Found: true, Value: value}}
}

func readMembers(values string) Entry {
	return Entry{Op: driver.Op{Kind: driver.Members}, Result: driver.Result{Values: strings.Fields(values)}}
}

func TestAStaleReadIsToldFromALostWrite(t *testing.T) {
	for final, says := range map[string]string{"2": "The read was stale", "1": "The write of operation 2 was lost"} {
		checked := sequential(t, Options{Name: "register"}, wrote(driver.Write, "1"), wrote(driver.Write, "2"), readValue("1"), readValue(final))
		require.Contains(t, checked.Explanations[0], says)
	}
	for final, says := range map[string]string{"1": "The read was stale", "": "1 of 1 acknowledged writes were lost"} {
		checked := sequential(t, Options{Name: "set"}, wrote(driver.Insert, "1"), readMembers(""), readMembers(final))
		require.Contains(t, checked.Explanations[0], says)
	}
}

func TestTheGuaranteesOfASession(t *testing.T) {
	o := Options{Name: "set", Expect: Sessions}
	broken := Entry{Op: driver.Op{Kind: driver.Members}, Outcome: history.Failed, Error: "connection refused"}
	checked := sequential(t, o, wrote(driver.Insert, "1"), readMembers(""), readMembers("1"))
	require.Equal(t, "session/read-your-writes", checked.Case.Violations[0].Fingerprint)
	checked = sequential(t, o, wrote(driver.Insert, "1"), broken, readMembers(""), readMembers("1"))
	require.Empty(t, checked.Case.Violations, "an error ends the session")
	checked = sequential(t, o, wrote(driver.Insert, "1"), broken, readMembers("1"), readMembers(""), readMembers("1"))
	require.Equal(t, "session/monotonic-reads", checked.Case.Violations[0].Fingerprint)
}
