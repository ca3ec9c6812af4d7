// Package ordered has ordered sets of keys and of ranges for the state machines. Each operation
// takes logarithmic time, whatever keys a client chooses. The zero value of a set is empty.
package ordered
