// Package simulate attacks a Go server in virtual time, so that each run repeats exactly from its
// seed. A test names the function that runs one node, and the server's code stays as it is: it uses
// the packages net, os and time as always. See docs/test-your-system/simulate.md.
//
//	func TestCluster(t *testing.T) {
//		simulate.Run(t, attack.Test{
//			Nodes:    3,
//			Ports:    []string{"client", "peer"},
//			Client:   &etcd.Driver{},
//			Workload: workload.Options{Name: "register"},
//		}, simulate.Server{Main: func(n simulate.Node) {
//			log.Fatal(server.Run(n.Dir, n.Address("client"), n.Address("peer"), n.All("peer")))
//		}})
//	}
//
// Run builds the tests of the package again with an edited copy of Go's runtime, and runs each seed
// in a process of its own. These variables of the environment change that:
//
//	HOLDFAST_SCHEDULE=1-500  selects seeds, or with a path, the plan.json of an earlier run.
//	HOLDFAST_EXPLAIN=10m     bounds the time for reducing a failure. 0 turns that off.
//	HOLDFAST_REAL=1          runs the nodes as real processes in real time.
//
// # Invariants
//
//	SIMULATE-1  The course of a seed depends only on the program. The first seed and each one that
//	            fails run twice, and a difference between the two runs is an error and no verdict.
//	SIMULATE-2  A run that has met a limit of the simulation has no verdict, and says which limit.
//	SIMULATE-3  A test passes only if all its seeds have run, none of them lacks a verdict or has a
//	            violation, and most have the evidence for a pass.
//	SIMULATE-4  A test that asks for seeds never runs in real time, unless it also asks for that.
package simulate
