// Package plural writes a count together with its noun.
package plural
