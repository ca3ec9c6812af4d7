id: RESTORE-04
title: a recovered cluster reuses the versions of lost entries
origin: own
source: "Holdfast: fencing tokens went backwards after a recovery"
testbed: in-process
oracles: [recovery/version-reused, recovery/fencing-token]
edits:
  - package: kv/recovery
    func: conversion.adopt
    old: 'c.at.Now), machine.MaxRestoreBase)'
    new: 'c.at.Now), m.Newest())'
