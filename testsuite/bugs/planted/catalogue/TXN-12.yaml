id: TXN-12
title: a late prepared transaction is committed because another attempt of its transaction was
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
    func: coordinator.queryDecision
    old: 'res.Status = StatusAborted'
    new: |
      res.Status = StatusAborted
      if s := co.sessions.byID[c.Session]; s != nil && !co.sessions.expired(s) && c.Seq > s.acked {
      	if at, done := s.find(c.Seq); done && len(s.saved[at].encoded) > 0 && s.saved[at].encoded[0] == byte(StatusOK) {
      		res.Status, res.ResultIndex = StatusOK, s.saved[at].index
      	}
      }
