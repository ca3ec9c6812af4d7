// Package keyops has what the commands and the interactive shell share, so that both treat keys in
// the same way: the operations on TTLs, increments, the deletion of several keys, and the output of
// results as text and JSON. Most of its tests are in package cli, which runs whole command lines.
package keyops
