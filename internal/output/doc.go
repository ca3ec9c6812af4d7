// Package output has a buffer for the log or the output of what runs beside a test.
package output
