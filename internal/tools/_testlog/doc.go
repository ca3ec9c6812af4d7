// Command testlog prints the output of `go test -json` as plain `go test` would, and also reports
// the tests that skipped themselves, which `go test` hides:
//
//	go test -json ./... | testlog -skips FILE
//
// It appends a line to FILE for each reason for which tests were skipped. The line begins with
// "missing:" if the test said "X is not installed" or "there is no X", and else with "skipped:".
// Tests that are not meant to run are left out: those of a larger size, those that name a make
// target, the known failures, and those in notApplicable. The exit status says nothing about the
// tests; use the exit status of `go test`.
//
// Its directory begins with an underscore for the reason that ../_protogen gives.
package main
