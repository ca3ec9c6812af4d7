// Command maelstrom is a node for each workload of `holdfast attack maelstrom`. It uses only the
// standard library. Its first argument names the workload, and its second, optional argument names
// a bug to switch on:
//
//	go build -o node ./examples/maelstrom
//	holdfast attack maelstrom -w broadcast --bin ./node --nemesis partition -- broadcast
//	holdfast attack maelstrom -w broadcast --bin ./node --nemesis partition -- broadcast no-retry
//
// Without arguments, it takes the workload from the environment and has no bug.
// docs/test-your-system/maelstrom-reference.md lists the bugs.
package main
