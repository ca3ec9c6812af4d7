// Package register is a small replicated store without a leader, after Attiya, Bar-Noy and Dolev.
// It needs only the standard library, and is the subject of docs/test-your-system/simulate.md.
package register
