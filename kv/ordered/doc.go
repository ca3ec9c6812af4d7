// Package ordered has ordered sets of keys and of ranges for nodes and clients. Each operation
// takes logarithmic time for each element that it finds, whatever keys a user chooses. The zero
// value of a set is empty.
package ordered
