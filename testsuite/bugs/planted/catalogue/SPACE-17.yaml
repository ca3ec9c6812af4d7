id: SPACE-17
title: a node at a quota that statfs does not show keeps its ballast, and does not start
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestANodeAtAHiddenQuotaStartsAgain
edits:
  - package: kv/server
    func: Server.makeRoomToStart
    old: '!full && !s.atQuota()'
    new: '!full'
