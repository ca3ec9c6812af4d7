id: WATCH-05
title: a watch repeats changes that the state it read already included
origin: own
source: "CORE-22; the state is read in pages while writes continue"
quick: true
oracles: [watch]
edits:
  - package: kv/client/core
    func: watchedPart.follow
    old: 'if i >= 0 && c.Index <= p.covered[i].index {'
    new: 'if i >= 0 && c.Index <= p.after {'
