id: REPL-23
title: entries in memory are not truncated with the log
origin: own
source: no system in particular (log-cache bugs, e.g. hashicorp LogCache / TiKV entry cache)
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Acknowledge/entries-durable
edits:
  - package: raft
    func: raftLog.truncateFrom
    old: 'l.cache.truncateFrom(index)'
    new: ''
