package core

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// listCall is one request of a List.
type listCall struct {
	kind kvpb.RequestKind
	// partition is the partition whose leader gets the request.
	partition uint64
	// args is shared by all attempts, and never changes.
	args kvpb.RangeRead
	// source is the source of a later page.
	source *listSource
}

// readCall returns the request for the first page of some partitions.
func (run *listRun) readCall(partitions []uint64) *listCall {
	c := &listCall{kind: kvpb.RequestKind_RANGE, partition: partitions[0]}
	c.args.Partitions = partitions
	run.describe(&c.args, 0)
	return c
}

// pageCall returns the request for the next page of a source.
func (run *listRun) pageCall(s *listSource) *listCall {
	c := &listCall{kind: kvpb.RequestKind_RANGE_NEXT, partition: s.partition, source: s}
	c.args.Cut, c.args.After = s.cut, s.last
	run.describe(&c.args, len(s.pairs))
	return c
}

// describe fills in what to read from a source that has delivered some pairs already.
func (run *listRun) describe(args *kvpb.RangeRead, delivered int) {
	spec := run.spec
	args.From, args.To = run.keys.From, run.keys.To
	args.Reverse, args.KeysOnly, args.CountOnly = spec.Reverse, spec.KeysOnly, spec.CountOnly
	if spec.Limit > 0 && !spec.CountOnly {
		args.Limit = uint64(spec.Limit-delivered) + 1
	}
}

// checkCall returns the request that validates what was read from some partitions.
func (run *listRun) checkCall(partitions []uint64) *listCall {
	c := &listCall{kind: kvpb.RequestKind_RANGE_CHECK, partition: partitions[0]}
	c.args.From, c.args.To, c.args.Partitions = run.checked.From, run.checked.To, partitions
	for _, p := range partitions {
		c.args.Indexes = append(c.args.Indexes, *run.indexOf(p))
	}
	return c
}

func (run *listRun) indexOf(partition uint64) *uint64 {
	return &run.indexes[partition-run.partitions[0]]
}

// answers reports whether a response with this code ends the call, instead of causing a retry.
func (c *listCall) answers(code kvpb.Code) bool {
	return code == kvpb.Code_OK ||
		code == kvpb.Code_CONDITION_FAILED && c.kind == kvpb.RequestKind_RANGE_CHECK ||
		code == kvpb.Code_SNAPSHOT_GONE && c.kind == kvpb.RequestKind_RANGE_NEXT
}

// record adds a response to the round, or returns a message if it is malformed.
func (run *listRun) record(c *listCall, resp *kvpb.Response) (malformed string) {
	if resp.Code == kvpb.Code_SNAPSHOT_GONE { // the leader has changed, or has restarted
		run.stale, run.unread = true, nil
		return ""
	}
	if resp.Range == nil {
		return "no range in the response to a list"
	}
	if c.source != nil {
		malformed = run.addPage(c.source, c, resp)
		if run.needsPage(c.source) && !run.stale {
			run.unread = append(run.unread, c.source)
		}
		return malformed
	}
	served, malformed := run.servedPartitions(c, resp.Range)
	switch {
	case malformed != "":
		return malformed
	case c.kind == kvpb.RequestKind_RANGE_CHECK:
		run.stale = run.stale || resp.Code != kvpb.Code_OK
		return ""
	case len(resp.Range.Indexes) != len(served):
		return fmt.Sprintf("%d indexes for %d partitions", len(resp.Range.Indexes), len(served))
	}
	for i, p := range served {
		*run.indexOf(p) = resp.Range.Indexes[i]
	}
	s := &listSource{partition: c.partition}
	run.sources, run.tentative = append(run.sources, s), run.tentative || resp.Range.Tentative
	return run.addPage(s, c, resp)
}

// servedPartitions returns the partitions that a response covers, and makes the round ask for the
// others again.
func (run *listRun) servedPartitions(c *listCall, r *kvpb.RangeResult) (served []uint64, malformed string) {
	elsewhere := r.Elsewhere
	if len(elsewhere) == 0 {
		return c.args.Partitions, ""
	}
	for i, p := range c.args.Partitions {
		if i > 0 && len(elsewhere) > 0 && elsewhere[0].GetPartition() == p {
			run.unasked, elsewhere = append(run.unasked, p), elsewhere[1:]
		} else {
			served = append(served, p)
		}
	}
	if len(elsewhere) > 0 {
		return nil, fmt.Sprintf("an unexpected redirect for partition %d", elsewhere[0].GetPartition())
	}
	slices.Sort(run.unasked)
	return served, ""
}

// addPage adds the pairs or the count of a response to their source. Their keys must be in the
// range and in order, so that the list has each key once.
func (run *listRun) addPage(s *listSource, c *listCall, resp *kvpb.Response) (malformed string) {
	r, n := resp.Range, uint64(len(resp.Pairs))
	switch limit := c.args.Limit; {
	case limit > 0 && n > limit || run.spec.CountOnly && n > 0:
		return fmt.Sprintf("%d pairs, which is more than the list asked for", n)
	case (r.Cut != 0) != (resp.More && (limit == 0 || n < limit)):
		return "a page that does not say where the list continues"
	case r.Cut != 0 && (r.Count == 0 || len(r.Last) == 0):
		return "an empty page of a list, though there are more"
	}
	s.pairs = slices.Grow(s.pairs, len(resp.Pairs))
	for _, p := range resp.Pairs {
		key := p.GetKey()
		if len(key) == 0 || !run.keys.Contains(key) {
			return fmt.Sprintf("the key %.100q for a list of %v", key, run.keys)
		}
		if len(s.pairs) > 0 {
			previous := &s.pairs[len(s.pairs)-1]
			if !run.spec.precedes(previous.Key, key) {
				return fmt.Sprintf("the key %.100q after %.100q, not in order", key, previous.Key)
			}
			s.bytes += len(previous.Key) + len(previous.Value)
		}
		s.pairs = append(s.pairs, Pair{Key: key, Value: p.Value, Version: p.Version})
		run.bytes += len(key) + len(p.Value)
	}
	s.count += int(r.Count)
	s.cut, s.last = r.Cut, r.Last
	return ""
}
