id: SESS-07
title: only equality with the newest sequence number is checked, so an older reordered duplicate is applied again
source: MIT 6.824 student guide
oracles: [linearizability, read-index]
edits:
  - file: kv/machine/apply.go
    old: |2
      	if c.Seq <= s.floor {
      		res.Status = StatusSeqTooOld
      		return nil
      	}
      	at, done := s.find(c.Seq)
      	if done {
    new: |2
      	at, done := s.find(c.Seq)
      	if done && at != len(s.saved)-1 {
      		return m.execute(c, res)
      	}
      	if done {
