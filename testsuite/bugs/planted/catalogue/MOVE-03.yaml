id: MOVE-03
title: during an election, cluster remove does not check that the replicas have another place
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cluster
  run: TestRemovalChangesNothingWithoutTheDriversPlacement
edits:
  - package: cmd/holdfast/internal/cluster
    func: Mover.Remove
    old: 'm.askDriver(ctx, what)'
    new: 'm.Ask(ctx)'
