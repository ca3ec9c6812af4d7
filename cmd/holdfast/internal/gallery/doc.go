// Package gallery serves the saved runs of a directory over HTTP, to this machine only.
//
// Invariants:
//
//	GALLERY-1  Nothing outside the directory is read, whatever the path of a request and the targets
//	           of symbolic links; nothing is written.
//	GALLERY-2  Only requests with a loopback host are served, so that a foreign page whose name
//	           resolves to this machine reads nothing.
//	GALLERY-3  Directories that are not runs are omitted; a run that cannot be read is listed with
//	           the reason.
package gallery
