package outcome

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/client"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// OUTCOME-1: each error of the client is classified by what it may have changed.
func TestErrorsOfTheClientKeepTheirOutcome(t *testing.T) {
	const timeout = 50 * time.Millisecond
	ctx := t.Context()
	cl, err := client.Dial(ctx, client.Config{Endpoints: []string{"127.0.0.1:1"}, RequestTimeout: timeout})
	require.NoError(t, err)
	kind := func(err error) Kind {
		var e *Error
		require.ErrorAs(t, Classify(err, timeout), &e)
		return e.Kind
	}
	_, err = cl.Put(ctx, []byte("k"), []byte("v"))
	require.Equal(t, NotApplied, kind(err), "nothing was ever sent")
	_, err = cl.Put(ctx, []byte("k"), make([]byte, 2<<20))
	require.Equal(t, Denied, kind(err))
	require.ErrorContains(t, Classify(err, timeout), "2097152")
	read, err := cl.MultiGet(ctx, [][]byte{[]byte("a"), []byte("b")}, client.WithFollower())
	require.Equal(t, NotApplied, kind(err))
	require.Len(t, read, 2)
	require.Equal(t, NotApplied, kind(read[1].Err))
	written, err := cl.MultiPut(ctx, []client.Item{
		{Kind: client.KindPut, Key: []byte("a")}, {Kind: client.KindPut, Key: []byte("b"), Value: make([]byte, 2<<20)},
	})
	require.Equal(t, Denied, kind(err))
	require.Len(t, written, 2)
	require.Equal(t, Denied, kind(written[0].Err), "no item was attempted")
	_, err = cl.ScanPage(ctx, nil, []byte("no cursor"), 0, client.WithStale())
	require.Equal(t, Denied, kind(err))
	require.NoError(t, cl.Close())

	require.Equal(t, Unknown, kind(&client.Error{Outcome: client.Unknown, Cause: errors.New("lost")}))
	require.Equal(t, Unknown, kind(errors.New("who knows")), "an unrecognized error is not assumed to be harmless")
	require.Equal(t, NotApplied, kind(ClassifyRead(errors.New("who knows"), timeout)))
}

// EXIT-2: each outcome has its exit code and an accurate message.
func TestExplainSaysWhatIsKnown(t *testing.T) {
	require.NoError(t, Explain(nil, "x"))
	for kind, want := range map[Kind]struct {
		code int
		text string
	}{
		NotApplied: {exit.NotApplied, "cannot put k: why (the write was not applied)\nnext: safe to retry"},
		Denied:     {exit.Denied, "cannot put k: why (the write was not applied)\nnext: do not retry"},
		Unknown:    {exit.Unknown, "outcome unknown: put k: why\nnext: the write may have been applied"},
	} {
		err := ExplainWrite(&Error{Kind: kind, Err: errors.New("why")}, "put k")
		require.Equal(t, want.code, exit.Code(err))
		require.Contains(t, exit.Text(err), want.text)
	}
	require.Equal(t, exit.Failure, exit.Code(Explain(errors.New("odd"), "put k")))
}
