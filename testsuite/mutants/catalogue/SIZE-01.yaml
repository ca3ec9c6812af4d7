id: SIZE-01
title: an apply job is bounded by its entries, not by their results
source: "Holdfast ec1f492; REP-22"
directed:
  package: ./kv/node
  run: TestLargeResultsAreAppliedAFewAtATime
edits:
  - file: kv/machine/apply.go
    old: "m.produced >= maxBytes {"
    new: "m.produced < 0 && maxBytes > 0 {"
