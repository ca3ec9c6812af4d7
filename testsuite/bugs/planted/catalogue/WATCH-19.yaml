id: WATCH-19
title: a watch that is served from the journal receives the changes of rejected writes
origin: own
source: "MACH-26: an entry that changed nothing needs a record too"
quick: true
oracles: [watch]
edits:
  - package: kv/machine
    func: journal.add
    old: 'if res.Changes == nil {'
    new: 'if res.Changes == nil || len(*res.Changes) == 0 {'
