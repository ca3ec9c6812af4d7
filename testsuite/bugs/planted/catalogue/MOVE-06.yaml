id: MOVE-06
title: a new cluster counts as healthy before its partitions exist
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cluster
  run: TestPartitionsThatAreNotInTheTableAreAProblem
edits:
  - package: cmd/holdfast/internal/cluster
    func: Placement.problems
    old: 'missing > 0 && p.known()'
    new: 'missing < 0 && p.known()'
