id: HF-02
title: entries read for a follower are used, or missed, after the leadership that asked for them has ended
origin: own
source: Holdfast, found by a rapid schedule; the class of openraft#1795
directed:
  package: ./kv/replica
  run: TestUnreadableLogForAFollower
specification:
  class: covered
  reason: The core panics on a fetched entry that is not in its log, so it never sends one.
edits:
  - package: kv/replica
    func: peerFetch.Done
    old: |
      if r.stopped || r.raft.Role() != raft.Leader || r.raft.Term() != f.term {
      	return
      }
    new: |
      if r.stopped {
      	return
      }
