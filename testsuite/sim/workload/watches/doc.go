// Package watches is the workload of watches. Dedicated clients watch keys, and must receive each
// committed change once and in order.
package watches
