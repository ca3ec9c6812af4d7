// Package keyops implements the operations on TTLs and the deletion of several keys, which the
// command line and the shell both offer. It returns results and explained errors, and prints
// nothing. Its tests are in package cli, which runs whole command lines.
package keyops
