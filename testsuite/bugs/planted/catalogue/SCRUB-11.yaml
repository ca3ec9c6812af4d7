id: SCRUB-11
title: a node that starts with damage discards its data without asking
origin: own
source: "Holdfast 18c535b9"
directed:
  package: ./kv/server
  run: TestANodeWithADamagedLogWaitsForTheOthers
edits:
  - package: kv/server
    func: Server.whyKeepAtStart
    old: 's.whyKeep(context.Background(), s.groupsOfOthers)'
    new: '""'
