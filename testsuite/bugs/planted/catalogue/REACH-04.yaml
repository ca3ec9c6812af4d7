id: REACH-04
title: moves to a node that cannot take them occupy their sender
origin: own
source: "package placement, PLACE-13"
directed:
  package: ./kv/placement
  run: TestStuckMovesDoNotOccupyTheirSender
edits:
  - package: kv/placement
    func: observation.stuck
    old: '!b.nodes[id].receives()'
    new: '!b.nodes[id].live()'
