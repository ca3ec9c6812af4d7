package clients

import (
	"maps"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// checkRegisters checks that the operations on registers are linearizable. viaRedis has the
// operations that were sent as Redis commands.
//
// The checker requires a version of its own for each write. But a node combines concurrent Redis
// commands on one key into one batch or transaction, whose writes share a version, and clients see
// only the version of the last one. The reported versions then have the right order, but may leave
// no room for the other writes. A violation therefore counts only if it remains when there is room
// for those writes, and for no others. judged has the operations as they were checked.
func checkRegisters(header history.Header, ops []history.Operation, viaRedis map[history.OpID]bool) (res *linear.Result, judged []history.Operation) {
	res = linear.Check(&history.History{Header: header, Operations: ops}, linear.Options{})
	if len(res.Findings) == 0 {
		return res, ops
	}
	spread := slices.Clone(ops)
	byKey := map[string][]*history.Operation{}
	for i := range spread {
		byKey[spread[i].Key] = append(byKey[spread[i].Key], &spread[i])
	}
	for _, ofKey := range byKey {
		spreadVersions(ofKey, combinedWrites(ofKey, viaRedis))
	}
	if again := linear.Check(&history.History{Header: header, Operations: spread}, linear.Options{}); len(again.Findings) == 0 {
		return again, spread
	}
	return res, ops // Its messages have the true versions.
}

// combinedWrites returns those operations on a key that a node may have combined with another
// write.
func combinedWrites(ops []*history.Operation, viaRedis map[history.OpID]bool) (combined []*history.Operation) {
	writes := slices.DeleteFunc(slices.Clone(ops), func(op *history.Operation) bool {
		mayHaveWritten := op.Wrote() || op.Outcome == history.Unknown
		return !viaRedis[op.ID] || !mayHaveWritten
	})
	for _, w := range writes {
		overlaps := func(other *history.Operation) bool {
			return other != w && other.Call < w.Return && w.Call < other.Return
		}
		if slices.ContainsFunc(writes, overlaps) {
			combined = append(combined, w)
		}
	}
	return combined
}

// spreadVersions changes the versions in the operations on a key. They keep their order, and each
// gap between them grows by the number of combined writes that may have happened in it.
func spreadVersions(ops, combined []*history.Operation) {
	if len(combined) == 0 {
		return
	}
	spread := map[uint64]uint64{}
	for _, op := range ops {
		spread[op.Result.Version] = 0
		spread[op.ExpectVersion] = 0
	}
	delete(spread, 0) // An unknown version stays 0.
	room := map[uint64]uint64{}
	for _, w := range combined {
		before, after := versionsAround(ops, w)
		for version := range spread {
			if before < version && version <= after {
				room[version]++
			}
		}
	}
	added := uint64(0)
	for _, version := range slices.Sorted(maps.Keys(spread)) {
		added += room[version]
		spread[version] = version + added
	}
	for _, op := range ops {
		op.Result.Version = spread[op.Result.Version]
		op.ExpectVersion = spread[op.ExpectVersion]
		op.Result.Index = 0 // Log positions are on the scale of the true versions.
	}
}

// versionsAround returns the highest version that was seen before a write began, and the lowest
// one that a linearizable operation saw after the write had ended.
func versionsAround(ops []*history.Operation, w *history.Operation) (before, after uint64) {
	after = math.MaxUint64
	for _, op := range ops {
		switch version := op.Result.Version; {
		case version == 0:
		case op.Return < w.Call:
			before = max(before, version)
		case op.Call > w.Return && !op.Stale:
			after = min(after, version)
		}
	}
	return before, after
}
