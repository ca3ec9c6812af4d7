// Package consistency names the guarantees that a history can be checked against.
// docs/test-your-system/checking.md defines each of them.
package consistency
