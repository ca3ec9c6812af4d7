# A reverse scan of a cluster snapshot returns the key at each page boundary twice.
id: VIEW-07
title: a backward page of a snapshot repeats the last key of the previous page
origin: external
source: "scylladb/scylladb#12180"
oracles: [snapshot]
edits:
  - package: kv/machine
    func: readPage
    old: 'hi = from'
    new: 'hi = append(from, 0)'
