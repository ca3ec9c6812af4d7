// Package tempfile creates files that the operating system deletes however the process ends.
package tempfile
