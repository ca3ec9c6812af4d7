id: SPACE-19
title: a disk without free inodes counts as having room
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/osio
  run: TestSpaceWithoutInodesIsNotFree
edits:
  - package: kv/osio
    func: usableBytes
    old: 'min(available, freeInodes*bytesPerInode)'
    new: 'available'
