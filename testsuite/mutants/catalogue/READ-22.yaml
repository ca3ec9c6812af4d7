id: READ-22
title: an answer also confirms the groups that it leaves out
origin: own
source: "package node, NODE-24"
sharded: true
directed:
  package: ./kv/node
  run: TestAnswersConfirmOnlyTheGroupsThatTheyName
specification:
  class: covered
  rule: GrantReadIndex/confirmations-sent
edits:
  - package: kv/node
    func: readRounds.deliverAnswer
    old: 'p.silentFrom = env.Never'
    new: |
      p.silentFrom = env.Never
      for _, g := range c.node.groups.all {
      	about = append(about, roundQuestion{g.id, 0, g.confirming})
      }
