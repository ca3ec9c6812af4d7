package model

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Scan is a scan of a prefix, or the contents of a cluster snapshot.
type Scan struct {
	// Span covers all pages of a scan. For a snapshot it is the call that took the snapshot.
	Span
	Prefix string
	Stale  bool
	// Snapshot says that all pages show one point in time, and that their pairs have TTLs.
	Snapshot bool
	// Pages are in the order in which they were read, and their keys ascend within a partition.
	Pages []Page
	// Complete is set if the last page has been read.
	Complete bool
}

// Page is a page of a Scan.
type Page struct {
	// Span is the call that read the page. If it is zero, the Span of the Scan applies.
	Span             Span
	Partition, Index uint64
	Pairs            []core.Pair
}

// RecordScan records a scan or a cluster snapshot.
func (m *Model) RecordScan(s Scan) { m.scans = append(m.scans, s) }

func (m *Model) checkScans() *verdict.Violation {
	for i := range m.scans {
		if v := m.checkScan(&m.scans[i]); v != nil {
			return v
		}
	}
	return nil
}

// checkScan requires that each page has exactly the keys of its range (MODEL-3).
func (m *Model) checkScan(s *Scan) *verdict.Violation {
	keys := m.keysWithPrefix(s.Prefix)
	// unread has the keys that no page has covered yet.
	unread := map[uint64][]*key{}
	for _, k := range keys {
		unread[k.partition.id] = append(unread[k.partition.id], k)
	}
	var all []observation
	for i := range s.Pages {
		m.counts.Responses++
		page := &s.Pages[i]
		p := m.partition(page.Partition)
		covered := unread[p.id]
		if last := i == len(s.Pages)-1; last && !s.Complete || !last && s.Pages[i+1].Partition == page.Partition {
			n := 0
			for len(page.Pairs) > 0 && n < len(covered) && covered[n].name <= string(page.Pairs[len(page.Pairs)-1].Key) {
				n++
			}
			covered = covered[:n]
		}
		unread[p.id] = unread[p.id][len(covered):]
		observations, v := m.checkPage(s, page, p, covered)
		if v != nil {
			return v.On(p.id, 0)
		}
		all = append(all, observations...)
	}
	for _, k := range keys {
		if rest := unread[k.partition.id]; s.Complete && !s.Stale && len(rest) > 0 && k.name >= rest[0].name {
			absent := observation{k, func(s state) bool { return !s.found }}
			if len(m.possible(absent, s.interval())) == 0 {
				return violationf("scan", "the scan of %v skipped partition %d, although %s", s.Span, k.partition.id, m.statesDuring(k, s.interval()))
			}
		}
	}
	if s.Snapshot && !m.together(all, s.interval()) {
		return violationf("snapshot/not-atomic", "the cluster snapshot of %v has states that were never current together", s.Span)
	}
	return nil
}

// checkPage compares a page with the keys that it covers, and returns its claims about them.
func (m *Model) checkPage(s *Scan, page *Page, p *partition, covered []*key) (observations []observation, v *verdict.Violation) {
	what, span := "scan", page.Span
	if s.Snapshot {
		what = "snapshot"
	}
	if span == (Span{}) {
		span = s.Span
	}
	if !p.committed(page.Index) {
		return nil, violationf("not-committed", "the %s of %v names entry %d, which is not committed", what, span, page.Index)
	}
	pairs := page.Pairs
	for _, k := range covered {
		want, got := k.states.at(page.Index), core.Pair{}
		if len(pairs) > 0 && string(pairs[0].Key) == k.name {
			got, pairs = pairs[0], pairs[1:]
		}
		r := core.ItemResult{Found: got.Key != nil, Value: got.Value, Version: got.Version, TTL: got.TTL}
		o := observation{k, func(s state) bool { return sees(&r, s) }}
		switch left := p.leftAt(page.Index, want); {
		case !o.matches(want):
			return nil, violationf(what+"/pairs", "the %s of %v has %s for %q, but after entry %d the key was %v",
				what, span, describeResult(&r), k.name, page.Index, want)
		case s.Snapshot && (!sameTTL(got.TTL, left) || got.Leased != (want.lease != nil) || got.Leased && got.Lease != 0 && got.Lease != want.lease.id):
			return nil, violationf("snapshot/ttl", "the snapshot of %v gives %q a TTL of %v (lease: %t), but after entry %d it had %v (lease: %t)",
				span, k.name, got.TTL, got.Leased, page.Index, left, want.lease != nil)
		case !s.Stale && len(m.possible(o, span.interval())) == 0:
			return nil, violationf("real-time/"+what, "the %s of %v has %s, but %s", what, span, describeResult(&r), m.statesDuring(k, span.interval()))
		}
		observations = append(observations, o)
	}
	if len(pairs) > 0 {
		return nil, violationf(what+"/pairs", "the %s of %v has key %q, which does not belong to its page", what, span, pairs[0].Key)
	}
	return observations, nil
}
