id: HF-19
title: a follower's event loop spins while it installs a Raft snapshot, if it was delaying entries
origin: own
source: Holdfast, found by an in-process run
directed:
  package: ./kv/replica
  run: TestApplyDelayDoesNotSpinDuringAnInstallation
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: applyDelay.deadline
    old: 'if applying {'
    new: 'if false {'
