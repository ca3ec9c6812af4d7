id: PERM-20
title: wrong passwords in one keyspace lock out the logins of another
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/auth
  run: TestKeyspacesTakeTurnsInCheckingPasswords
edits:
  - package: kv/auth
    func: passwords.check
    old: '{queue, p.slots}'
    new: '{p.slots}'
