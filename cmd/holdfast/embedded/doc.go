// Package embedded runs commands of the program holdfast inside another process, on a network of
// the caller's choice. The in-process runs of the testbed use it. It is not part of Holdfast's API.
package embedded
