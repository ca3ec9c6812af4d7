// Package stack saves new goroutines the cost of growing their stacks step by step.
package stack
