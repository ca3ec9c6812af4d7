package front

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// rejectKind validates a request of an unknown kind.
func rejectKind(req *kvpb.Request, _ *machine.Limits) error {
	// Released clients match this text.
	return reasonf(kvpb.Reason_UNSUPPORTED_REQUEST, "request kind %d is not known", req.Kind)
}

func checkSession(req *kvpb.Request, _ *machine.Limits) error {
	if req.Session == 0 {
		return errors.New("the request requires a session")
	}
	return nil
}

func checkScan(req *kvpb.Request, limits *machine.Limits) error {
	if req.Kind == kvpb.RequestKind_SNAPSHOT_SCAN && req.ScanKeyspaces && len(req.ScanAfter) <= keyspace.MaxExportedKey {
		return nil
	}
	if len(req.ScanPrefix) > limits.MaxKey || len(req.ScanAfter) > limits.MaxKey {
		return fmt.Errorf("the prefix and the start key of a scan must be at most %d bytes long", limits.MaxKey)
	}
	return nil
}

func checkRead(req *kvpb.Request, limits *machine.Limits) error {
	if err := checkOps(req, limits); err != nil {
		return err
	}
	for _, op := range req.Ops {
		switch kind, _ := kvop.KindOf(op.Kind); {
		case !kind.ReadOnly():
			return errors.New("a read request can only contain GET, GET_TTL and CHECK_RANGE operations")
		case op.Cond != kvpb.Condition_NONE:
			return errors.New("a read request cannot have conditions: send the GET in a write request")
		}
	}
	return nil
}

func checkWrite(req *kvpb.Request, limits *machine.Limits) error {
	switch {
	case req.Session != 0 && req.Seq == 0:
		return errors.New("a write in a session needs a sequence number of at least 1")
	case req.Session == 0 && req.Seq != 0:
		return errors.New("a sequence number needs a session: open one, or omit the number")
	}
	return checkOps(req, limits)
}

func countOps(req *kvpb.Request) (count kvop.OpCount) {
	for _, op := range req.Ops {
		kind, _ := kvop.KindOf(op.GetKind())
		count.Add(kind)
	}
	return count
}

// checkOpCount checks the number of operations against the limits of the highest feature level. A
// write may have more of them than a read, because the machine bounds the size of its result.
func checkOpCount(req *kvpb.Request, portable int) error {
	most := kvop.OpLimit(feature.MaxLevel, portable)
	if req.Kind == kvpb.RequestKind_READ {
		most.Total = portable
	}
	switch count := countOps(req); {
	case count.Total == 0 || count.Total > most.Total:
		return fmt.Errorf("a request must have 1 to %d operations, got %d", most.Total, count.Total)
	case count.Writes > most.Writes:
		return fmt.Errorf("a request may have %d operations other than gets, got %d", most.Writes, count.Writes)
	}
	return nil
}

// checkOps applies the rules that all requests with operations share.
func checkOps(req *kvpb.Request, limits *machine.Limits) error {
	if err := checkOpCount(req, limits.MaxOps); err != nil {
		return err
	}
	if len(req.User) > kvop.MaxLeaseUser {
		return fmt.Errorf("the name of the user has %d bytes, the limit is %d", len(req.User), kvop.MaxLeaseUser)
	}
	for _, op := range req.Ops {
		if err := kvop.CheckWire(op, limits.OpLimits()); err != nil {
			return opError(op, err)
		}
		kind, _ := kvop.KindOf(op.Kind)
		if err := kind.CheckAlone(len(req.Ops)); err != nil {
			return err
		}
	}
	if req.Kind != kvpb.RequestKind_RESTORE_PUT { // released programs restore the records
		if err := kvop.CheckRecordWrites(req.Ops); err != nil {
			return err
		}
	}
	return checkRangeKeys(req.Ops)
}
