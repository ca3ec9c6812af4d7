id: SPACE-23
title: an import is refused for a lack of space after the space was freed
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server/usage
  run: TestOnlyChangedReplicasAreCountedOnDemand
edits:
  - package: kv/server/usage
    func: diskMeter.refresh
    old: 'if time.Since(d.walkedAt) >= walkInterval {'
    new: 'if time.Since(d.walkedAt) < walkInterval { return } else {'
