id: WATCH-02
title: a watch receives the changes of rejected writes
origin: own
source: "REP-19: the log says what was to be changed, not what was"
quick: true
oracles: [watch]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: history.add
    old: 'if res.Changes == nil {'
    new: 'if res.Changes == nil || len(*res.Changes) == 0 {'
