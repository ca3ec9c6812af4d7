// Package subprocess executes an in-process run in a process of its own, where it follows a
// schedule (internal/schedule) and so repeats exactly. Tests, the shrinker and the search for
// planted bugs all use it. It does not link the servers; the command in runner does.
package subprocess
