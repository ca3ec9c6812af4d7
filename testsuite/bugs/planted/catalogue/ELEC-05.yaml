id: ELEC-05
title: messages of older terms are accepted, such as votes from an earlier candidacy
origin: external
source: xraft#33, akka-raft#46
seeds: 20000
oracles: [election-safety, leadership, crash, core-invariant, leader-completeness, log-matching]
specification:
  class: covered
  rule: BecomeLeader/votes-sent
edits:
  - package: raft
    func: Raft.checkTerm
    old: 'if m.Term < r.term {'
    new: 'if m.Term < r.term && m.Type != MsgVoteResp {'
