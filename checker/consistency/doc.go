// Package consistency names the guarantees that a history can be checked against.
// docs/test-your-system/models.md defines each of them.
package consistency
