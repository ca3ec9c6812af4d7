id: SLOWLOG-02
title: drops, replacements and changes of quota are not logged
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestExpensiveRequestsAndChangesOfKeyspacesAreLogged
edits:
  - package: kv/keyspace
    func: Administers
    old: 'len(command) == 0'
    new: 'true'
