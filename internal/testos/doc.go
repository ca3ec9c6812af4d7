// Package testos skips the tests that cannot work on Windows.
//
// The package does not import testing, because kv/server/servertest uses it.
package testos
