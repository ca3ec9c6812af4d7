// Command netsim tests a small replication protocol in a simulated world. A primary sends the
// numbers 1, 2, 3 and so on to a backup, which stores each number and acknowledges it. No
// acknowledged number may be lost in a power loss. docs/tour/4-netsim.md explains the program.
package main
