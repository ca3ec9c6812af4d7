id: RESTORE-02
title: a late write of a restore replaces what clients wrote after it
origin: own
source: "MACH-14: repeated commands of a restore change nothing once it has ended"
seeds: 50000
oracles: [linearizability, watch]
edits:
  - package: kv/machine
    func: restorer.inProgress
    old: 'case r.versions.restoreEnded:'
    new: 'case r.versions.restoreEnded && c.Kind != CmdRestore:'
