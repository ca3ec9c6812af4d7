// Command typecheck checks the types of packages and of all that they import, for the system in
// GOOS and GOARCH:
//
//	GOOS=windows typecheck -tests ./...
//
// With -tests it checks the test files of the named packages too.
//
// It compiles nothing, and so is several times as fast as `go build` with an empty cache. It does
// not find what only the assembler or the linker would.
//
// Its directory begins with an underscore for the reason that ../_protogen gives.
package main
