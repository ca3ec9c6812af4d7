# The log is compacted past entries whose effects are only in memory. After a crash the engine is
# older than the start of the log, and acknowledged writes are lost if that happens on a majority.
id: ENGINE-02
title: a flush of the engine leaves out the writes in its write buffer
origin: external
source: "facebook/rocksdb#4718"
testbed: in-process
oracles: [node-failure, recovery, crash, state-hash, liveness, linearizability, ledger]
edits:
  - package: kv/storage
    func: Pebble.Flush
    old: 'if err := p.drain(); err != nil { return err }'
    new: 'p.buffer.wait()'
