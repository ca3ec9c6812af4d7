id: PERM-24
title: a revoked certificate keeps its open connection
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRevokedCertificatesAreLockedOut
edits:
  - package: kv/secure
    func: files.trustsLike
    old: '&& f.revoked == other.revoked'
    new: ''
