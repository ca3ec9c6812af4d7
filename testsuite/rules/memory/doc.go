// Package memory checks the bounds on the memory of a node.
package memory
