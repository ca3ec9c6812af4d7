id: REPL-13
title: a leader ignores the last index in heartbeat responses
origin: external
source: "baidu/braft#292; databendlabs/openraft 54ffb00d"
oracles: [rules/stalled-follower]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.onHeartbeatResp
    old: 'behind := p.progress.Match() < known || m.LogIndex < known'
    new: 'behind := p.progress.Match() < known'
