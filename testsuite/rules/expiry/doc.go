// Package expiry checks that a healthy leader expires keys and leases on time, by its own clock.
// The model checks which keys an entry deletes, and that no key expires early.
package expiry
