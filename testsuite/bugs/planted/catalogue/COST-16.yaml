id: COST-16
title: each watch that catches up scans the history by itself
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestWatchesShareOneScanOfTheHistory
edits:
  - package: kv/keyspace
    func: changeReader.scanUnknown
    old: 'r.index.insert(b)'
    new: '_ = b'
