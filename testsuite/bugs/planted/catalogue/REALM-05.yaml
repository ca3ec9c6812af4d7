id: REALM-05
title: a password replaces a required client certificate
origin: own
source: "docs/reference/security.md: --etcd-client-cert-auth"
testbed: in-process
oracles: [permissions]
edits:
  - package: kv/etcd
    func: space.identify
    old: 'credentials.Certificate.Problem != ""'
    new: 'false'
