package grpcio

import (
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func putRequest(in *kvpb.PutRequest) *kvpb.Request {
	op := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: in.Key, Value: in.Value}
	if in.IfAbsent {
		op.Cond = kvpb.Condition_ABSENT
	}
	return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{op}}
}

func getRequest(in *kvpb.GetRequest) *kvpb.Request {
	return &kvpb.Request{
		Kind: kvpb.RequestKind_READ, Stale: in.Stale,
		Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: in.Key}},
	}
}

func eraseRequest(in *kvpb.EraseRequest) *kvpb.Request {
	return &kvpb.Request{
		Kind: kvpb.RequestKind_WRITE,
		Ops:  []*kvpb.Op{{Kind: kvpb.OpKind_ERASE, Key: in.Key}},
	}
}

// casRequest translates a compare-and-set. Its error names the rule that the request breaks.
func casRequest(in *kvpb.CompareAndSetRequest) (*kvpb.Request, error) {
	op := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: in.Key, Value: in.Value}
	switch {
	case (in.ExpectVersion == nil) == (in.ExpectValue == nil):
		return nil, status.Error(codes.InvalidArgument, "not applied: set either expect_version or expect_value")
	case in.ExpectVersion != nil && *in.ExpectVersion == 0:
		return nil, status.Error(codes.InvalidArgument, "not applied: expect_version must not be 0; to store only if the key is absent, use Put with if_absent")
	case in.ExpectVersion != nil:
		op.Cond, op.CondVersion = kvpb.Condition_VERSION_IS, *in.ExpectVersion
	default:
		op.Cond, op.CondValue = kvpb.Condition_VALUE_IS, in.ExpectValue
	}
	return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{op}}, nil
}

// onlyResult returns the result of a request with one operation.
func onlyResult(resp *kvpb.Response) (*kvpb.OpResult, error) {
	if len(resp.Results) != 1 {
		return nil, status.Error(codes.Internal, fmt.Sprintf("node %d answered 1 operation with %d results", resp.Node, len(resp.Results)))
	}
	return resp.Results[0], nil
}

func putResponse(resp *kvpb.Response, res *kvpb.OpResult) *kvpb.PutResponse {
	out := &kvpb.PutResponse{Version: res.Version, Applied: resp.Code == kvpb.Code_OK}
	if !out.Applied {
		out.ActualValue = res.Value
	}
	return out
}

func casResponse(resp *kvpb.Response, res *kvpb.OpResult) *kvpb.CompareAndSetResponse {
	out := &kvpb.CompareAndSetResponse{Swapped: resp.Code == kvpb.Code_OK, Version: res.Version, Found: res.Found}
	if !out.Swapped {
		out.ActualValue = res.Value
	}
	return out
}

// grpcCodes maps the outcomes that unary calls report as gRPC errors. OK and CONDITION_FAILED are
// regular results.
var grpcCodes = map[kvpb.Code]codes.Code{
	kvpb.Code_NOT_LEADER:       codes.Unavailable,
	kvpb.Code_OVERLOADED:       codes.ResourceExhausted,
	kvpb.Code_UNAVAILABLE:      codes.Unavailable,
	kvpb.Code_OUTCOME_UNKNOWN:  codes.Unknown,
	kvpb.Code_SESSION_UNKNOWN:  codes.FailedPrecondition,
	kvpb.Code_SEQUENCE_TOO_OLD: codes.FailedPrecondition,
	kvpb.Code_WINDOW_FULL:      codes.ResourceExhausted,
	kvpb.Code_INVALID:          codes.InvalidArgument,
	kvpb.Code_WRONG_PARTITION:  codes.FailedPrecondition,
	kvpb.Code_WRONG_CLUSTER:    codes.FailedPrecondition,
	kvpb.Code_SNAPSHOT_GONE:    codes.FailedPrecondition,
	kvpb.Code_HISTORY_GONE:     codes.OutOfRange,
	kvpb.Code_ABORTED:          codes.Aborted,
}

// statusOf returns the gRPC error for a response, or nil if it is a regular result. The response is
// attached, so that programs need not parse the message.
func statusOf(resp *kvpb.Response) error {
	if resp.Code == kvpb.Code_OK || resp.Code == kvpb.Code_CONDITION_FAILED {
		return nil
	}
	code, known := grpcCodes[resp.Code]
	if !known {
		code = codes.Internal
	}
	if resp.Reason == kvpb.Reason_NO_SPACE {
		code = codes.FailedPrecondition // Clients would retry ResourceExhausted.
	}
	if resp.Denied {
		code = codes.PermissionDenied
	}
	text := resp.Message
	switch resp.Code {
	case kvpb.Code_NOT_LEADER:
		text = "not applied: not the leader"
		if resp.LeaderNode != 0 {
			text = fmt.Sprintf("%s, leader is node %d at %s", text, resp.LeaderNode, resp.LeaderAddress)
		} else {
			text += ", no leader is known; retry"
		}
	case kvpb.Code_OUTCOME_UNKNOWN:
		text = "outcome unknown, the write may or may not be applied: " + text
	case kvpb.Code_UNAVAILABLE, kvpb.Code_OVERLOADED, kvpb.Code_INVALID, kvpb.Code_WRONG_CLUSTER, kvpb.Code_ABORTED:
		text = "not applied: " + text
	}
	return withResponse(status.New(code, text), resp)
}

// withResponse returns the error for a status, with a response attached as a detail.
func withResponse(st *status.Status, resp *kvpb.Response) error {
	if detailed, err := st.WithDetails(resp); err == nil {
		st = detailed
	}
	return st.Err()
}

// responseOf returns the response that is attached to an error, or nil.
func responseOf(err error) *kvpb.Response {
	for _, detail := range status.Convert(err).Details() {
		if resp, ok := detail.(*kvpb.Response); ok {
			return resp
		}
	}
	return nil
}

// lostResponse returns the response for a request that was passed on but got no response. A write
// may have been applied, so its outcome is unknown. A read has changed nothing.
func lostResponse(req *kvpb.Request, why string) *kvpb.Response {
	code := kvpb.Code_UNAVAILABLE
	if !isReadOnly(req) {
		code = kvpb.Code_OUTCOME_UNKNOWN
	}
	return &kvpb.Response{Id: req.Id, Code: code, Message: why}
}
