id: READ-08
title: a read does not wait until the state machine has applied its index
origin: external
source: consul#2644
quick: true
oracles: [linearizability, read-index]
specification:
  class: covered
  rule: ServeRead/read-index-applied
edits:
  - package: kv/replica
    func: readState.ready
    old: 'for rs.granted.len() > 0 && rs.granted.front().index <= index {'
    new: 'for rs.granted.len() > 0 {'
