// Package attack runs Jepsen-style tests against any server, on one machine and without root. It
// starts a cluster from shell commands, runs a workload while it injects faults, and checks what
// the clients saw. `holdfast attack FILE.yaml` does the same from a file; see
// docs/test-your-system/attack.md.
//
//	func TestWritesSurvivePowerLoss(t *testing.T) {
//		attack.Run(t, attack.Test{
//			Start:    []string{"myserver --listen {client} --data {dir}"},
//			Client:   &redis.Driver{},
//			Workload: workload.Options{Name: "set"},
//			Faults:   []attack.Fault{{Kind: "kill"}, {Kind: "power-loss"}},
//			For:      20 * time.Second,
//		})
//	}
//
// For a server with a protocol of its own, implement driver.Driver with its Go client.
//
// # Invariants
//
//	ATTACKFILE-1  A test is validated completely before any process is started. A mistake in a file
//	              is reported with its line.
//	ATTACKFILE-2  No setting names a remote host or a running process. Faults reach only the
//	              processes and files that the run has created.
//	ATTACKFILE-3  A fault is never replaced with a weaker one. If the machine does not permit it,
//	              that is an error.
//	ATTACKFILE-4  Nothing in a file is ignored. An unknown or repeated key, or a second document, is
//	              an error.
//	ATTACKFILE-5  The work of reading a file is bounded, however it nests its aliases.
//
// # Parts
//
// Package engine runs the clients and reaches the verdict. Package cluster has the nodes and their
// network, nemesis the faults, workload the operations and their checks, and driver the clients.
// Package recovery has the steady load and its check. Packages disk and clock stand between a node
// and the kernel, and package simulate runs Go servers in virtual time. None of them imports
// anything of the Holdfast store.
package attack
