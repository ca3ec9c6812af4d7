// Package textfile reads text files as people and other systems write them: also compressed with
// gzip, as UTF-16, with a byte-order mark, or in a legacy encoding such as Windows-1252.
//
// Input that is invalid in its encoding is never replaced with U+FFFD. It is converted to invalid
// UTF-8 instead, so that the caller can reject it and name the line.
package textfile
