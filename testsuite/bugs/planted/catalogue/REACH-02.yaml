id: REACH-02
title: the replicas of a member that only sends are never replaced
origin: own
source: "package placement, PLACE-13"
oracles: [liveness]
sharded: true
edits:
  - package: kv/placement
    func: Driver.setObstacle
    old: 'expired := obstacle.disables() && now.Sub(max(x.disabled, d.began)) >= d.cfg.DeadAfter'
    new: 'expired := false'
