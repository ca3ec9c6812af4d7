id: SCRUB-11
title: a node that starts with damage discards its data without asking
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [self-harm]
plan: SCRUB-10
edits:
  - package: kv/server
    func: Server.whyKeepAtStart
    old: 's.whyKeep(context.Background(), s.groupsOfOthers)'
    new: '""'
