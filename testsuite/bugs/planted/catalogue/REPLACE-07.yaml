id: REPLACE-07
title: each restore puts the revision ahead of the clock, so a later one can go back
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestFloorsFollowTheClock
edits:
  - package: kv/keyspace
    func: Floor
    old: 'clock > newest'
    new: 'clock > newest+2*gap'
