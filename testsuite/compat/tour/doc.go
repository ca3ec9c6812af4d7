// Package tour tests the pages in docs/tour, and docs/start/first-cluster.md. It has only tests.
//
// # What a page may contain
//
// In a block of the language console, a line that begins with "$ " is a command for sh at the root
// of the repository, and a line that begins with "holdfast> " is a command for the shell of the dev
// cluster that the page has started. The lines up to the next command are its whole output. A
// command must succeed, unless its output shows an "exit status". It may only write below
// /tmp/tour, which stands for a temporary directory.
//
// A block of any other language is an excerpt of a file that the page links, apart from its
// indentation. A block without a language is not checked.
//
// In both kinds of blocks, "..." stands for omitted text: for any number of lines if it is alone on
// its line, and otherwise for a part of that line. The times that go test prints may differ. If
// more of an output varies, the line before its block names those parts by a regular expression:
//
//	<!-- varies: version \d+ -->
//
// If the text of a link to a Go file is a name in backticks, that file must declare the name.
package tour
