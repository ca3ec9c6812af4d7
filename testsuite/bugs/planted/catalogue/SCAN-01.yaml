# In a sharded cluster, one partition has no key with the prefix, and a later partition has some.
# Client.Scan ends without an error and omits the keys of all later partitions.
id: SCAN-01
title: a scan ends at the first empty page although more pages follow
origin: external
source: "supabase/storage#951"
testbed: in-process
oracles: [ledger, restart]
edits:
  - package: kv/client
    func: Client.Scan
    old: 'page.Next != nil'
    new: 'page.Next != nil && len(page.Pairs) > 0'
