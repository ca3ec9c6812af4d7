package clients

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// checkRegisters checks that the operations on registers are linearizable.
//
// The checker requires a version of its own for each write. But a node combines Redis commands on
// one key into one batch or transaction, whose writes share a version, and clients see only the
// version of the last one. The reported versions then have the right order, but may leave no room
// for the other writes. A violation therefore counts only if it remains when there is room.
func checkRegisters(header history.Header, ops []history.Operation) *linear.Result {
	res := linear.Check(&history.History{Header: header, Operations: ops}, linear.Options{})
	if len(res.Findings) == 0 {
		return res
	}
	if spread := linear.Check(&history.History{Header: header, Operations: spreadVersions(ops)}, linear.Options{}); len(spread.Findings) == 0 {
		return spread
	}
	return res // Its messages have the true versions.
}

// spreadVersions returns a copy of the operations in which the versions keep their order, and any
// two are so far apart that all operations fit between them.
func spreadVersions(ops []history.Operation) []history.Operation {
	versions := []uint64{0} // An unknown version stays 0.
	for i := range ops {
		versions = append(versions, ops[i].Result.Version, ops[i].ExpectVersion)
	}
	slices.Sort(versions)
	spread := func(version uint64) uint64 {
		rank, _ := slices.BinarySearch(versions, version)
		return uint64(rank) * uint64(len(ops)+1)
	}
	ops = slices.Clone(ops)
	for i := range ops {
		op := &ops[i]
		// Log positions are on the scale of the true versions.
		op.Result.Version, op.ExpectVersion, op.Result.Index = spread(op.Result.Version), spread(op.ExpectVersion), 0
	}
	return ops
}
