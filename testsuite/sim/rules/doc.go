// Package rules checks documented rules of the store at the step that breaks them, instead of
// waiting for the harm that may follow much later, or only with rare timing.
//
// A checker watches one layer of a simulated cluster; the large ones have a subpackage each. It
// implements the hooks that it needs: RecoveryHook, TurnHook, SendHook, ReceiveHook, ResponseHook,
// RaftHook, PersistHook and EndHook. A checker only observes. It must not change the course of a
// run, and it states its rules from the documentation, not by calling the code that it checks.
package rules
