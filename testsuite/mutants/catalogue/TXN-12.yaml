id: TXN-12
title: a late promise is finished because its transaction was committed, with another one
origin: external
source: "tikv#7364, #16620"
sharded: true
seeds: 50000
oracles: [serializability]
specification:
  class: covered
  rule: SendCommit/named-by-decision
edits:
  - package: kv/machine
    func: Machine.settleTxn
    old: 'if at, done := s.find(c.Seq); !done { // also if the window is full'
    new: |
      if at, done := s.find(c.Seq); done && len(s.saved[at].enc) > 0 && s.saved[at].enc[0] == byte(StatusOK) {
      	res.Status, res.ResultIndex = StatusOK, s.saved[at].index
      } else if !done {
