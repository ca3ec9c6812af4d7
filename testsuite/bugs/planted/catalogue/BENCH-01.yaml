id: BENCH-01
title: a short benchmark on a busy machine sends nothing, and blames the cluster
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/bench
  run: TestTheShortestRunSendsAnOperation
edits:
  - package: cmd/holdfast/internal/bench
    func: Run.due
    old: '!first && !now.Before(r.end)'
    new: '!now.Before(r.end)'
