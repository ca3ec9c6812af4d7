id: LEASE-10
title: the read lease lasts the whole election timeout, with no margin for clock drift
origin: own
source: Raft thesis 6.4.1
quick: true
oracles: [leadership, read-index, linearizability]
specification:
  class: outside
  rule: GrantLeaseRead/lease-valid
  test: {package: ./raft, run: TestNoReadIsStaleThoughClocksDrift}
edits:
  - package: raft
    func: Config.leaseLength
    old: |
      hi, lo := bits.Mul64(uint64(c.ElectionTimeout), uint64(million-c.MaxClockDrift))
      length, _ := bits.Div64(hi, lo, uint64(million+c.MaxClockDrift))
    new: |
      hi, lo := bits.Mul64(uint64(c.ElectionTimeout), uint64(million))
      length, _ := bits.Div64(hi, lo, uint64(million))
