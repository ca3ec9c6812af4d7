// Package gallery holds tests for `holdfast attack` that reproduce anomalies of real servers and
// storage libraries. If a setting or a later version avoids the finding NAME.yaml, the control
// NAME-control.yaml has that. docs/test-your-system/gallery.md describes them.
//
// The directory is a module of its own, because the programs below cmd need the libraries of those
// systems.
//
// # Invariants
//
//	EXHIBIT-1  A finding shows, as the expected kind of violation, in at least 9 of 10 runs.
//	EXHIBIT-2  A control is never violated, and passes in at least 9 of 10 runs.
//	EXHIBIT-3  Every YAML file of this directory is listed in the test, and loads.
package gallery
