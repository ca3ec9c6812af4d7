id: DISK-05
title: checksums of the log are not verified
origin: external
source: "FAST'17; nats#7549; tikv/raft-engine e55641f (tail block corruption undetected)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, node-failure, crash]
specification:
  class: covered
  rule: Apply/within-commit
edits:
  - package: kv/wal
    func: frameAt
    old: 'if end > int64(len(data)) || checksum(data[off+frameHdrSize:end]) != h.payload {'
    new: 'if end > int64(len(data)) {'
  - package: kv/wal
    func: decodeSection
    old: 'if checksum(b[8:s.length]) != s.sum {'
    new: 'if s.sum == 0 && s.length == 0 {'
