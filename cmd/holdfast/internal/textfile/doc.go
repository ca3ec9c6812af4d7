// Package textfile reads text files as people and other systems write them. A file may be
// compressed with gzip, have a byte-order mark, and be in UTF-16 or in a legacy encoding such as
// Windows-1252.
//
// Input that is invalid in its encoding is never replaced with U+FFFD. It is converted to invalid
// UTF-8 instead, so that the caller can reject it and name the line.
package textfile
