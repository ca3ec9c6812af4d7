id: DISK-05
title: checksums of the log are not verified
source: "FAST'17; nats#7549; tikv/raft-engine e55641f (tail block corruption undetected)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, node-failure, crash]
edits:
  - file: kv/wal/scan.go
    old: |2
      	if end > int64(len(data)) || checksum(data[off+frameHdrSize:end]) != h.payload {
    new: |2
      	if end > int64(len(data)) {
  - file: kv/wal/section.go
    old: |2
      	if checksum(b[8:s.length]) != s.sum {
    new: |2
      	if s.sum == 0 && s.length == 0 {
