// Package rerun has the arguments with which another process runs the current test again.
package rerun
