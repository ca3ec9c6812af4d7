// Package workload defines what a workload is, and provides the simulated clients that workloads
// run on. Each client is the core of the production client (kv/client/core) in a simulated process.
//
// Each workload has its own directory below this one, and package all lists them. A workload draws,
// validates and shrinks its part of a plan (plan.Workload), and its Driver executes that part and
// checks the results. A driver can submit calls to the shared clients (Run.Inject), or add
// processes of its own (Run.AddClient, Run.AddProcess). It can have its results checked in three
// ways: by recording them in the history, by comparing them with the committed states
// (oracle.History), or by implementing Checker. Package counters is the smallest example.
//
// Invariants:
//
//	WORK-1  An operation's call is recorded before its request can leave, and its return is
//	        recorded after its response has arrived (HIS-4).
//	WORK-2  Each operation waits for at most the plan's operation timeout. Final operations have no
//	        timeout, because they must succeed.
package workload
