id: SNAP-18
title: the response to a Raft snapshot goes to the first leader that sent it, not to the current leader
origin: external
source: "canonical/raft 2a38d3d, #356; tikv/raft-rs 7e7322b (#417)"
oracles: [rules/snapshot-probe-unanswered]
specification:
  class: not-safety
edits:
  - package: kv/transfer
    func: reception.recordSender
    old: |
      if from.term < c.peer.term {
      	return
      }
    new: |
      if c.peer.to != 0 && from.term != c.peer.term {
      	return
      }
