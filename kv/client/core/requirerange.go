package core

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// listedRange is the argument of a RequireRange, whose Key is the start of the range. It never
// changes, so copies of the item may share it.
type listedRange struct {
	to []byte
	// pairs are the keys and versions that the range must have.
	pairs []Pair
	// digests summarizes pairs for each partition, once routed is set.
	digests []*kvpb.RangeDigest
	routed  bool
	// partition, if not 0, restricts the item to one partition.
	partition int
}

func (it *Item) keyRange() kvop.Range { return kvop.Range{From: it.Key, To: it.listed.to} }

func isRequireRange(it Item) bool { return it.Kind == RequireRange }

// hasRanges reports whether the operation is a batch that checks a range.
func (o *Op) hasRanges() bool { return o.Kind == Batch && slices.ContainsFunc(o.Items, isRequireRange) }

// withDigests returns the items with the digests of their ranges, which depend on the partitions.
func (t *table) withDigests(items []Item) []Item {
	items = slices.Clone(items)
	for i := range items {
		if l := items[i].listed; l != nil && !l.routed {
			items[i].listed = &listedRange{to: l.to, digests: t.digests(l.pairs), routed: true}
		}
	}
	return items
}

func (t *table) digests(pairs []Pair) (digests []*kvpb.RangeDigest) {
	byPartition := map[int]kvop.Digest{}
	for i := range pairs {
		partition := 0
		if t.sharded() {
			partition = t.partitionOf(pairs[i].Key)
		}
		d := byPartition[partition]
		d.Add(pairs[i].Key, pairs[i].Version)
		byPartition[partition] = d
	}
	for partition, d := range byPartition {
		digests = append(digests, &kvpb.RangeDigest{Partition: uint64(partition), Count: d.Count, Sum: d.Sum})
	}
	slices.SortFunc(digests, func(a, b *kvpb.RangeDigest) int { return cmp.Compare(a.Partition, b.Partition) })
	return digests
}

// spansPartitions reports whether an item checks a range in several partitions. Any other range is
// in the partition of its first key.
func (t *table) spansPartitions(it *Item) bool {
	if it.listed == nil || t.partitions < 2 {
		return false
	}
	_, one := t.partitionOfAll(it.keyRange().CommonPrefix())
	return !one
}

// expandRanges returns the items of a read, with one item for each partition in place of a range
// that spans partitions. The additional items are at the end.
func (t *table) expandRanges(items []Item) []Item {
	if !slices.ContainsFunc(items, isRequireRange) {
		return items
	}
	expanded := slices.Clone(items)
	for i := range items {
		if !t.spansPartitions(&items[i]) {
			continue
		}
		digests := items[i].listed.digests
		for partition := 1; partition <= t.partitions; partition++ {
			part := items[i]
			part.listed = &listedRange{to: part.listed.to, routed: true, partition: partition}
			if len(digests) > 0 && digests[0].Partition == uint64(partition) {
				part.listed.digests, digests = digests[:1], digests[1:]
			}
			if partition == 1 {
				expanded[i] = part
			} else {
				expanded = append(expanded, part)
			}
		}
	}
	return expanded
}

// itemGroup returns the group of an item that is in one partition.
func (r *router) itemGroup(now env.Instant, it *Item) *group {
	if it.listed != nil && it.listed.partition != 0 {
		return r.partition(now, it.listed.partition)
	}
	return r.groupOf(now, it.Key)
}

// fill adds the range, which may be nil, to the wire form of its item.
func (l *listedRange) fill(p *kvpb.Op) {
	if l != nil {
		p.RangeEnd, p.RangeDigests = l.to, l.digests
	}
}
