id: SESS-07
title: only equality with the newest sequence number is checked, so an older reordered duplicate is applied again
origin: own
source: MIT 6.824 student guide
quick: true
oracles: [linearizability, read-index]
specification:
  class: covered
  rule: Apply/first-execution
edits:
  - package: kv/machine
    func: sessionTable.runOnce
    old: |
      if c.Seq <= s.acked {
      	res.Status = StatusSeqTooOld
      	return nil
      }
      at, done := s.find(c.Seq)
    new: |
      at, done := s.find(c.Seq)
      if done && at != len(s.saved)-1 {
      	return runner.execute(c, res)
      }
