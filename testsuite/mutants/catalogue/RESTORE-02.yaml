id: RESTORE-02
title: a late write of a restore replaces what clients wrote after it
source: "MACH-14: repeated commands of a restore change nothing once it has ended"
seeds: 10000
oracles: [linearizability, watch]
edits:
  - file: kv/machine/restore.go
    old: |2
      	case is.id == c.Session && is.finished:
    new: |2
      	case is.id == c.Session && is.finished && c.Kind != CmdRestore:
