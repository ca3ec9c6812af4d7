// Package play executes what a person does with a simulated cluster, and records the run for
// display. The page of `holdfast play` is built on it.
//
// A Script has a cluster, a seed, and actions with their times: cut a node off, kill it, write a
// key. Build makes it a plan (package plan), and Run executes that plan from the start and returns
// a Recording: the states of all replicas, messages, cut links, responses to clients, sentences
// about what happens, and the verdict. Nothing is kept between runs. To act later, a caller appends
// an action and runs the script again; to act earlier, it drops the later actions first.
//
// All times are microseconds of virtual time since the start, in the field At unless it says
// otherwise.
//
// Invariants:
//
//	PLAY-1  The same script with the same length gives the same recording.
//	PLAY-2  An action changes nothing that was recorded before its time, and neither does a longer
//	        run.
//	PLAY-3  Run rejects scripts that exceed the limits (MaxLength, MaxActions, MaxText), and says
//	        what to change.
//	PLAY-4  The plan of a script is valid, and repeats the run in `holdfast sim replay`.
//	PLAY-5  The recorded cuts are those of the simulated network: a message is lost to a cut only
//	        while its link is recorded as cut, and none that is sent then is delivered.
package play
