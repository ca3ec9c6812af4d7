# The next advance then includes up to half a second from before the write, which the margin of
# 20 ms does not cover.
id: TTL-11
title: a TTL starts from a lease time that lags behind the leader's clock
origin: own
source: "REP-20"
oracles: [leases, locks, model]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: leaseClock.isStaleFor
    old: 'return level >= feature.LevelBounds || !known'
    new: 'return level > feature.LevelBounds && !known'
