id: SCRUB-09
title: a damaged node trusts nodes that have not verified their data since
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [self-harm]
edits:
  - package: kv/server
    func: Server.whyKeep
    old: 's.scrubOthers(ctx, groups, members)'
    new: 'members'
