// Command exampleserver serves the examples and tests of kv/client. For each line of its input, it
// starts a cluster of one node and four partitions, and prints its address. It exits at the end of
// the input.
//
// It is a program of its own because the server imports the client. If the client's tests imported
// the server, Go would compile the server once more for them.
package main
