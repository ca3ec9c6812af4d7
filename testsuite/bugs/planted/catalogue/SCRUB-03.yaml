id: SCRUB-03
title: two nodes with damage in cold data both discard all their data
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestTwoDamagedNodesKeepTheirMajority
edits:
  - package: kv/health
    func: isSound
    old: 'p.State == Damaged ||'
    new: ''
