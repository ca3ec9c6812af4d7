# "for w in cjson.decode(text).names[1]:gmatch('%a+')" fails with "attempt to index a nil value".
id: CMDS-15
title: a for loop of a script loses the result of a call in its header
origin: own
source: "Holdfast e9417378"
directed:
  package: ./testsuite/clients/dialog/keydialog
  run: TestLuaExpressionsHaveTheirValues
edits:
  - package: kv/lua
    func: rewriter.statement
    old: 'Names: s.Names, Exprs: []ast.Expr{controls}'
    new: 'Names: slices.Concat(s.Names, []string{unusedName, unusedName}), Exprs: controls.Args'
