// Command shellhunter is the hunter for in-process and live runs. It reads a mutants.Task from its
// standard input, executes plans until one fails, and prints a mutants.Report as its last line of
// JSON. It is separate from the simulation's hunter, which links neither gRPC nor Pebble.
package main
