# After a cached key is overwritten with a value that is too large to cache, the leader returns the
# old value, and evaluates conditions against it.
id: ENGINE-01
title: a value that is too large for the row cache leaves the old row there
origin: external
source: "sibidharan/zealphp#186"
testbed: in-process
oracles: [ledger, watch, linearizability, state-hash]
edits:
  - package: kv/storage/rowcache
    func: view.Set
    old: 'case r != nil: s.release(ref)'
    new: ''
