id: TXN-19
title: the coordinator partition does not record an abort if the window of the session is full
origin: own
source: "package machine, CmdQueryDecision"
sharded: true
oracles: [specification/RejectQuery/decided]
specification:
  class: covered
  rule: RejectQuery/decided
edits:
  - package: kv/machine
    func: sessionTable.consume
    old: 'if s == nil {'
    new: 'if s == nil || seq-s.acked > t.window() {'
