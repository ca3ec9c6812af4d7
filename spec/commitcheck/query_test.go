package commitcheck

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/txn"
)

func (r *rig) requireAccepted() {
	for _, v := range r.rejections {
		r.t.Fatalf("specification/%s: %s", v.Rule, v.Message)
	}
}

// Goal: a commit decision outlives the session of its transaction (TPC-7). Method: a participant
// queries the decision after the session has ended.
func TestAQueryFindsACommitAfterTheSessionHasEnded(t *testing.T) {
	r := newRig(t)
	part := r.commit(first)
	r.apply(coordinatorID, machine.Command{Kind: machine.CmdCloseSession, Session: r.id.Session})
	status := r.query(r.id.Seq, part)
	r.complete(part)
	r.requireAccepted()
	require.Equal(t, machine.StatusOK, status)
}

// Goal: a query that finds no decision aborts the transaction even if the session's window has no
// room for it (TPC-1). Method: a sequence number beyond the window.
func TestAQueryAbortsATransactionBeyondTheWindow(t *testing.T) {
	r := newRig(t)
	r.id.Seq = uint64(machine.DefaultLimits().SessionWindow) + 1
	r.Began(r.id, []txn.Part{{Group: participantID}})
	status := r.query(r.id.Seq, r.prepare(first))
	r.requireAccepted()
	require.Equal(t, machine.StatusAborted, status)
	require.EqualValues(t, 1, maps.Collect(r.Taken())["Abort"])
}
