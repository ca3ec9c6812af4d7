id: ELEC-19
title: rejected votes and messages of old leaders reset the election timeout
origin: own
source: MIT 6.824 student guide (livelocks)
quick: true
oracles: [core-invariant/RAFT-19]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.onVote
    old: 'r.send(Message{Type: MsgVoteResp, To: m.From, Reject: true})'
    new: |
      r.resetElectionTimer()
      r.send(Message{Type: MsgVoteResp, To: m.From, Reject: true})
  - package: raft
    func: Raft.checkTerm
    old: 'r.rejectOldTerm(m)'
    new: |
      r.resetElectionTimer()
      r.rejectOldTerm(m)
