id: HF-16c
title: the driver concludes from the report of an unknown node which replicas are gone
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestStrangersLeadNoPartitions
edits:
  - file: kv/node/drive.go
    old: "	if a.isStranger(from) || a.isRemoved(from) {"
    new: "	if a.isRemoved(from) {"
