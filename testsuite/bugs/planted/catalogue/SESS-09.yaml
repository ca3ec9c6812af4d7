id: SESS-09
title: session ids are log indexes, so that a client of a re-created cluster uses the session of another client
origin: own
source: Holdfast, an application that kept its client while its cluster was wiped
directed:
  package: ./kv/machine
  run: TestSessionsOfAnotherClusterAreUnknown
specification:
  class: outside
  reason: The specification describes one cluster.
edits:
  - package: kv/machine
    func: sessionTable.newID
    old: 'return mix(index^mix(t.store.feature.cluster^mix(uint64(t.store.keys.group)))) | randomIDBit'
    new: 'return index | randomIDBit'
