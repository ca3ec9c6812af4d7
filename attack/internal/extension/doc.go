// Package extension lets package simulate change how attack.Execute runs a test, without adding to
// the API of package attack.
package extension
