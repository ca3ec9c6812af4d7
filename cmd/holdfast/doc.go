// Command holdfast runs nodes, accesses and manages clusters, and has the benchmark, simulator and
// checkers. docs/reference/cli.md describes it.
package main
