//go:build race

package race

// Enabled is true if the program was built with -race.
const Enabled = true
