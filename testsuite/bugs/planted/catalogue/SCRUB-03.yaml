id: SCRUB-03
title: two nodes with damage in cold data both discard all their data
origin: own
source: "Holdfast e9417378"
testbed: in-process
oracles: [self-harm]
edits:
  - package: kv/health
    func: whyUnsound
    old: 'has(Damaged)'
    new: 'false'
