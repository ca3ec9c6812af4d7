id: SESS-09
title: session ids are log indexes, so that a client of a re-created cluster uses the session of another client
origin: own
source: Holdfast, an application that kept its client while its cluster was wiped
directed:
  package: ./kv/machine
  run: TestSessionsOfAnotherClusterAreUnknown
edits:
  - package: kv/machine
    func: Machine.sessionID
    old: 'return mix(index^mix(m.feature.cluster^mix(uint64(m.keys.group)))) | drawnID'
    new: 'return index | drawnID'
