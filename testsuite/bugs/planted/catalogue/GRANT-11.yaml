# A user with a grant for "a/" may list and delete the range from "a/" to "a0z".
id: GRANT-11
title: a range may reach beyond the end of a granted prefix
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog]
edits:
  - package: kv/kvop
    func: Range.CommonPrefix
    old: 'len(r.To) != n+1'
    new: 'len(r.To) < n+1'
