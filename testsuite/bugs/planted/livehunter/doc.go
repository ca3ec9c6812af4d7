// Command livehunter is the hunter for live runs. It reads a planted.Task from its standard input,
// executes plans until one fails, and prints a planted.Report. It is separate from the simulation's
// hunter, which links neither gRPC nor Pebble.
package main
