# After a power loss, a new log segment or a renamed file can be missing although its content was
# synced, so acknowledged writes are lost or the node does not start.
id: ENGINE-04
title: the production file system opens and closes a directory without syncing it
origin: external
source: "ClickHouse/ClickHouse#116316"
testbed: in-process
oracles: [node-failure, recovery, liveness, linearizability, ledger]
edits:
  - package: kv/storage
    func: ownFS.SyncDir
    old: 'errors.Join(d.Sync(), d.Close())'
    new: 'errors.Join(d.Close())'
