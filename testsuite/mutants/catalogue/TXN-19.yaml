id: TXN-19
title: the home does not remember an abort if the window of the session is full
origin: own
source: "package machine, CmdQueryDecision"
sharded: true
directed:
  package: ./kv/machine
  run: TestTheHomeDecidesOnce
specification:
  class: covered
  rule: RejectQuery/decided
  test: {package: ./spec/commitcheck, run: TestAQueryAbortsATransactionBeyondTheWindow}
edits:
  - package: kv/machine
    func: Machine.settleTxn
    old: 'if at, done := s.find(c.Seq); !done { // also if the window is full'
    new: 'if at, done := s.find(c.Seq); !done && c.Seq-s.floor <= m.window() {'
