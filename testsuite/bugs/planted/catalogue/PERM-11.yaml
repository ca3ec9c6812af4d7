id: PERM-11
title: a watch of the Go client delivers under an unconfirmed list of users
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/auth
  run: TestWatchesNeedAConfirmedList
edits:
  - package: kv/auth
    func: Call.Amend
    old: 'c.currency < Confirmed'
    new: 'false'
