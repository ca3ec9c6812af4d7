// Package hunt runs many seeds on all cores and collects what they found. Runs are independent, so
// the number of workers changes only the time that a hunt takes. Known violations can be counted
// separately, so that a hunt continues past them.
package hunt
