id: PERM-04
title: users are locked out while the metadata group has no leader
origin: own
source: "Holdfast e9417378"
specification:
  class: other-layer
directed:
  package: ./kv/server
  run: TestUsersAreServedWithoutTheDriver
edits:
  - package: kv/node/control
    func: Confirmer.handle
    old: 'c.countAgreement()'
    new: ''
