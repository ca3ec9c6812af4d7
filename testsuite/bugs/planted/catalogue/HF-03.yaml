id: HF-03
title: a leader whose state machine hangs keeps sending heartbeats, but responds to no client
origin: own
source: Holdfast, found by review; the class of DISK-13
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Replica.Turn
    old: 'r.raft.SetUnfit(r.health.Stalled() || r.machineHangs(now) || r.membership.tooFullToLead() || now < r.stuck.yieldUntil)'
    new: 'r.machineHangs(now)'
