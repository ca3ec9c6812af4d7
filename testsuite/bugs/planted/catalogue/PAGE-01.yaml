id: PAGE-01
title: the revision and the count of a RangeStream can come in a last response without keys
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRangeStreamEndsWithAKey
edits:
  - package: kv/keyspace
    func: RangeRead.Take
    old: 'part, _ = rest.Cut(r.held - 1)'
    new: 'if r.held > 1 { r.keys, r.held, r.bytes, r.taken = nil, 0, 0, true; return rest, true }'
