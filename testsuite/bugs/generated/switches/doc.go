// Package switches is what mutated code calls. Only the copies of files that package generated
// makes import it.
//
// Mutated code asks for a switch only where the mutant would differ from the original, for example
// when both sides of a comparison are equal. The first such call of each switch is recorded in a
// file, whether it is on or not. The file survives a crash.
package switches
