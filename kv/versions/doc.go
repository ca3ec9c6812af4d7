// Package versions chooses where the versions of a new cluster start when it takes over the data of
// an old one: after a restore, a recovery or an import.
//
// Other systems remember versions, as fencing tokens or for compare-and-set, so the new cluster
// must not assign any version that an earlier cluster assigned. The data does not show which
// versions these are: the old cluster kept running after the backup was taken, and other clusters
// may have been started from the same data. Only the wall clock orders all of them. A new cluster
// therefore starts at the time in microseconds since 1970, and since a partition commits far fewer
// than a million entries a second, its versions fall behind the clock from then on. They stay below
// 2^53, which JSON parsers represent exactly, until the year 2255.
//
// # Invariants
//
//	VERS-1  The floor is at least the newest known version, whatever the clock says.
//	VERS-2  If the clocks are right, the floor exceeds every version that an earlier cluster
//	        assigned, known or not.
package versions
