id: PERM-25
title: nothing warns that the main port hands out a keyspace with its own CA
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cli
  run: TestCommandsWarnOfAnOpenMainPort
edits:
  - package: cmd/holdfast/internal/nodestatus
    func: OpenPortWarnings
    old: 'r.Status.GetSecurity().GetExposed()'
    new: 'false'
