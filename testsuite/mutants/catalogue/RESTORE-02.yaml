id: RESTORE-02
title: a late write of a restore replaces what clients wrote after it
origin: own
source: "MACH-14: repeated commands of a restore change nothing once it has ended"
seeds: 50000
oracles: [linearizability, watch]
edits:
  - package: kv/machine
    func: Machine.runRestore
    old: 'case is.id == c.Session && is.finished:'
    new: 'case is.id == c.Session && is.finished && c.Kind != CmdRestore:'
