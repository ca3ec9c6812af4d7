id: SPIN-01
title: a leader rereads an entry in a busy loop while the follower's window is full
origin: own
source: "Holdfast edcdb9d7; PROG-6"
directed:
  package: ./raft
  run: TestFullWindowStopsFetching
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.Fetched
    old: 'p.progress.AwaitRoom(size)'
    new: ''
