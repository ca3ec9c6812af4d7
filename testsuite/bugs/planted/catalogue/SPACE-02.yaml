id: SPACE-02
title: a leader ignores that the disk of a follower is full
origin: own
source: Holdfast, planted with the disk reserve
directed:
  package: ./kv/server
  run: TestTheAlarmFollowsTheDisksOfTheReplicas
edits:
  - package: kv/health
    func: Space.Receive
    old: 'now.Add(shortageLasts)'
    new: 'now'
