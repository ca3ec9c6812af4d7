package clients

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
)

// REAL-1.
func TestEveryWorkloadHasADriver(t *testing.T) {
	var names []string
	for _, d := range drivers {
		names = append(names, d.workload.Name())
	}
	for _, s := range simulatedOnly {
		names = append(names, s.workload.Name())
	}
	for _, w := range all.Workloads {
		require.Contains(t, names, w.Name(), "add a driver for this workload to list.go")
	}
}

// REAL-3: only the errors that the documentation calls "not applied" count as failed.
func TestErrorsAreClassifiedAsDocumented(t *testing.T) {
	withResponse := func(code kvpb.Code) error {
		st, err := status.New(codes.Unavailable, "").WithDetails(&kvpb.Response{Code: code})
		require.NoError(t, err)
		return st.Err()
	}
	for err, want := range map[error]history.Outcome{
		withResponse(kvpb.Code_NOT_LEADER):        history.Failed,
		withResponse(kvpb.Code_OUTCOME_UNKNOWN):   history.Unknown,
		status.Error(codes.InvalidArgument, ""):   history.Failed,
		status.Error(codes.Unavailable, ""):       history.Unknown,
		status.Error(codes.ResourceExhausted, ""): history.Unknown,
	} {
		require.Equal(t, want, outcomeOfStatus(err), err)
	}
	for reply, want := range map[any]history.Outcome{
		"OK":                                history.OK,
		resp.Error("UNAVAILABLE try again"): history.Failed,
		resp.Error("EXECABORT discarded"):   history.Failed,
		resp.Error("UNKNOWN read the key"):  history.Unknown,
		resp.Error("ERRATIC"):               history.Unknown,
		notSent{errors.New("closed")}:       history.Failed,
		noReply{errors.New("closed")}:       history.Unknown,
	} {
		got, _ := replyError(reply)
		require.Equal(t, want, got, reply)
	}
}
