id: RESTORE-04
title: a recovered cluster gives out the versions of lost entries again
origin: own
source: "Holdfast: fencing tokens went backwards after a recovery"
directed:
  package: ./kv/recovery
  run: TestApplySurvivesCrashes
edits:
  - package: kv/recovery
    func: conversion.adopt
    old: 'c.at.Now), machine.MaxRestoreBase))'
    new: 'c.at.Now), m.Newest()))'
