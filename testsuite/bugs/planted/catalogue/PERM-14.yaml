id: PERM-14
title: "`access revoke` returns while a silent node still relies on the old users"
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cluster
  run: TestAChangeOfUsersOutwaitsASilentNode
edits:
  - package: cmd/holdfast/internal/cluster
    func: accessCommands.awaitTable
    old: 'now.expired || !now.expiring'
    new: 'true'
