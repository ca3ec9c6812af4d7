// Package lua is the sandbox in which Redis scripts run. It knows nothing of the store: a script
// reaches the outside only through the Command function of its Call.
//
// The parser, the compiler and the virtual machine are gopher-lua's. They bound neither time nor
// memory, so the syntax tree is rewritten before it is compiled (rewrite.go): each operation that
// allocates or stores becomes a call of a Go function that charges the run's budget (operators.go,
// budget.go). For the same reason the package has its own versions of Lua's libraries, which follow
// Lua 5.1 as built into Redis 7.
//
// Invariants:
//
//   - LUA-1: A run ends after MaxSteps steps or MaxTime, and allocates at most about MaxMemory.
//   - LUA-2: A script cannot catch or outlive an abort: an exceeded limit, an ended context, or an
//     error from Command or Reserve.
//   - LUA-3: A run cannot change anything that a later run can see.
//   - LUA-4: Compiled code contains no instruction that creates a table, concatenates, or stores
//     into a table, a global or an upvalue.
//   - LUA-5: Compile takes bounded time, memory and stack for any input.
package lua
