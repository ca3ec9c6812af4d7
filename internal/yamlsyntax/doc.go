// Package yamlsyntax finds the line of a syntax error in a YAML file. The parser itself reports
// where the enclosing block begins, or no line at all.
package yamlsyntax
