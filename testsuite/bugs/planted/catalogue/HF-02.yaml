id: HF-02
title: entries read for a follower are used, or their absence stops the node, after the leadership that requested them has ended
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
      if r.stopped || !r.leadsIn(f.term) {
      	return
      }
    new: |
      if r.stopped {
      	return
      }
