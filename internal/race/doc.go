// Package race adapts tests to the race detector, which makes computation about ten times slower. A
// test that repeats the same concurrent work many times can then do fewer rounds, and a long test
// without any concurrency can be left to the run without the detector.
package race
