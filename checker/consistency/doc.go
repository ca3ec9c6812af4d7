// Package consistency names the guarantees that a history can be checked against. docs/checking.md
// defines each of them.
package consistency
