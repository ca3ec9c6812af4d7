// Command dist builds the files of a release: archives, debs, rpms and their checksums. `make dist`
// runs it, and docs/start/install.md describes the results. It is a module of its own, so that
// users of Holdfast do not depend on nfpm.
//
// Its tests install Holdfast as users do, from the deb and with `go install`, and run a cluster.
//
// Invariants:
//
//	DIST-1  The same source, version and Go toolchain give the same files, byte for byte.
//	DIST-2  No package operation starts or restarts a node, and only a removal stops it.
//	DIST-3  An upgrade keeps an edited configuration file, and a removal keeps the data.
package main
