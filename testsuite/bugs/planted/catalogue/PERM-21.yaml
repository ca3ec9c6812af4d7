id: PERM-21
title: setting the same password again ends the user's logins and watches
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cli
  run: TestSettingTheSamePasswordChangesNothing
edits:
  - package: cmd/holdfast/internal/cluster
    func: accessCommands.storedPassword
    old: 'return u.Password, nil'
    new: 'return "", nil'
