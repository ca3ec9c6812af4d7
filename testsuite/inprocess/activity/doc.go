// Package activity lists what happens in an in-process run besides the plan's workloads and faults.
// Each of the packages below it has a group of activities. README.md describes them, and how to add
// one.
package activity
