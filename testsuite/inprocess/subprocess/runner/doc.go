// Command runner reads a subprocess.Job from its standard input, executes it, and writes
// subprocess.OutcomeFile.
package main
