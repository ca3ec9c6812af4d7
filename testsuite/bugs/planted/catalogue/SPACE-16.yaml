id: SPACE-16
title: the status says that any node can fail while one is full
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cluster
  run: TestStatusSaysWhatCanFailAndWhatIsRebuilt
edits:
  - package: cmd/holdfast/internal/cluster
    func: PlacedNode.failed
    old: '|| n.Obstacle == nodehealth.Full'
    new: ''
