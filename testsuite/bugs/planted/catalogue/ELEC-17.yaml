id: ELEC-17
title: a replica that does not know yet that it was promoted refuses to vote
origin: external
source: etcd-io/raft abb533c
oracles: [rules/vote-refused]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.onVote
    old: 'if !r.mayVote(m.From, m.Term, m.LogIndex, m.LogTerm) {'
    new: 'if !r.config.Contains(uint64(r.id)) || !r.mayVote(m.From, m.Term, m.LogIndex, m.LogTerm) {'
