// Package property runs property tests with a fixed seed, so that `go test` tries the same cases on
// every machine. RAPID_SEED or -rapid.seed chooses another seed, and 0 a new one for each test.
package property
