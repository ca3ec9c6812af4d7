package switches

import "syscall"

// maxMemory is several times what the largest run needs.
const maxMemory = 4 << 30

// limitResources makes the kernel end a process in which a mutant loops or allocates without end.
func limitResources(cpuSeconds uint64) {
	// Lowering a limit fails only if the limit is lower already.
	_ = syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: cpuSeconds, Max: cpuSeconds})
	_ = syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: maxMemory, Max: maxMemory})
}
