// Package languages tests docs/develop/other-languages.md: it runs the page's commands, and with
// them the Python and Node.js examples, against real clusters. It has only tests. A test is skipped
// if its program is not installed.
package languages
