id: LIVE-06
title: a replica whose disk hangs campaigns repeatedly
origin: external
source: "hashicorp/raft#614"
oracles: [rules/campaign-with-hanging-disk]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.campaign
    old: |
      if r.diskHangs() {
      	r.becomeFollower(r.term)
      	r.resetElectionTimer()
      	return
      }
    new: ''
