id: SCRUB-12
title: an I/O error of a read is not taken for damage
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [node-failure]
plan: SCRUB-10
edits:
  - package: kv/env
    func: IsUnreadable
    old: 'errors.Is(path.Err, syscall.EIO) ||'
    new: ''
