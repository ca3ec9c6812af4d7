id: SIZE-02
title: a session waits for results with later numbers, which its client cannot acknowledge
origin: own
source: "MACH-19"
oracles: [memory/lowest-request-delayed]
edits:
  - package: kv/machine
    func: sessionTable.mustAcknowledge
    old: 'range s.saved[:at] {'
    new: 'range s.saved[:max(at, len(s.saved))] {'
