// Package render formats the results of kv/client as text and JSON. The commands and the
// interactive shell share it, so that both print a result in the same way.
package render
