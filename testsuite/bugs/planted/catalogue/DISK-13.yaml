id: DISK-13
title: a leader whose disk hangs keeps sending heartbeats, so that nothing commits and there is no election
origin: own
source: a class of bugs known from etcd; also found in Holdfast by the simulation
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.diskHangs
    old: 'return r.unfit || len(h) > 0 && r.now-h[0].at > r.persistTimeout()'
    new: 'return r.unfit || len(h) < 0'
  - package: kv/health
    func: Monitor.Update
    old: 'max(m.writeLatency, engineWait)'
    new: 'engineWait'
