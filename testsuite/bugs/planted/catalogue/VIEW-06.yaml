id: VIEW-06
title: a snapshot gives a key the TTL of a version that was overwritten
origin: own
source: "MACH-18: a key expires as its last write specifies"
oracles: [snapshot/wrong-ttl, model/snapshot]
quick: true
edits:
  - package: kv/machine
    func: View.addTTLs
    old: 'if found && pairs[i].Version == e.version {'
    new: 'if found {'
