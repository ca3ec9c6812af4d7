id: COST-18
title: the budgets of the front ends ignore the memory of the machine
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestBudgetsFitIntoTheMemory
edits:
  - package: kv/service
    func: Heap.Divide
    old: 'room >= sum'
    new: 'room >= 0'
