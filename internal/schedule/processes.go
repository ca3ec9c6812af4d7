package schedule

import "runtime"

const (
	poller   = "internal/poll/fd_poll_runtime.go"
	syscalls = "syscall/syscall_linux.go"
	// syscallResults ends the signature of a system call.
	syscallResults = " uintptr) (r1, r2 uintptr, err Errno) {"
	intercept3     = "@ if simIntercepts(trap) { return simCall(trap, a1, a2, a3, 0, 0, 0) };"
	intercept6     = "@ if simIntercepts(trap) { return simCall(trap, a1, a2, a3, a4, a5, a6) };"
)

// processes lets the bubble of a schedule consist of simulated processes, for which package
// attack/simulate provides the kernel. It needs Linux on amd64 or arm64.
var processes = patch{
	added: map[string]string{
		"runtime/simulated.go":       "process/runtime.go.txt",
		"syscall/simulated.go":       "process/syscall.go.txt",
		"internal/poll/simulated.go": "process/poll.go.txt",
		"sync/simulated.go":          "process/sync.go.txt",
		"os/signal/simulated.go":     "process/signal.go.txt",
		"time/simulated.go":          "process/time.go.txt",
		"net/http/simulated.go":      "process/http.go.txt",
	},
	edits: []edit{
		// A goroutine belongs to a process, and is stopped with it.
		{file: proc, old: "seededInit()", new: "@; simInit()"},
		{file: "runtime/runtime2.go", old: "\tbubble  *synctestBubble", new: "@; sim simGoroutine"},
		{file: proc, old: "newg.bubble = callergp.bubble", new: "@; callergp.sim.bequeath(&newg.sim)"},
		{file: proc, old: "\tgp.bubble = nil", new: "@; gp.sim = simGoroutine{}"},
		{file: proc, old: "\tmcall(park_m)", new: "@; simWoken(reason)"},
		{file: "time/sleep.go", old: "func AfterFunc(d Duration, f func()) *Timer {", new: "@ f = simBind(f);"},
		{file: seededFile, old: "func seededValue() uint64 {", new: "@ if s := &getg().sim; s.process != nil { return seededDraw(&s.values) };"},
		{file: "runtime/rand.go", old: "func rand() uint64 {", new: "@ if gp := getg(); gp.bubble != nil && gp.sim.user() != nil { return seededDraw(&gp.sim.other) };"},
		{file: seededFile, old: "func ScheduleLock() {", new: "@ if SimUser() == nil { return };"},

		// Whatever would end the program ends only the process.
		{file: "os/proc.go", old: "func Exit(code int) {", new: "@ runtime.SimExit(code);"},
		{file: "runtime/panic.go", old: "\t// ran out of deferred calls - old-school panic now", new: "\tsimPanic(e)"},
		{file: "runtime/panic.go", old: "sync_fatal(s string) {", new: "@ simPanic(s);", all: true},
		{file: "runtime/signal_unix.go", old: "if gp.paniconfault {", new: "if gp.paniconfault || simDead(gp) {", all: true},
		{file: "os/signal/signal.go", old: "func Notify(c chan<- os.Signal, sig ...os.Signal) {", new: "@ if simNotify(c, sig) { return };"},
		{file: "os/signal/signal.go", old: "func Stop(c chan<- os.Signal) {", new: "@ if simStop(c) { return };"},
		// Finalizers would run at real times, and close the descriptors of later processes.
		{file: "runtime/mfinal.go", old: "func SetFinalizer(obj any, finalizer any) {", new: "@ if seeded.on { return };"},
		{file: "runtime/mcleanup.go", old: "cleanup func(S), arg S) Cleanup {", new: "@ if seeded.on { return Cleanup{} };"},

		// A process learns nothing about the real machine, and cannot add processors.
		{file: "runtime/debug.go", old: "func NumCPU() int {", new: "@ if seeded.on { return 4 };"},
		{file: "runtime/debug.go", old: "func GOMAXPROCS(n int) int {", new: "@ if seeded.on { n = 0 };"},
		{file: "syscall/zsyscall_linux_" + runtime.GOARCH + ".go", old: "func Getpid() (pid int) {", new: "@ if true { return simPID() };"},
		{file: "runtime/time.go", old: "func time_runtimeNow() (sec int64, nsec int32, mono int64) {", new: "@ if seeded.on { return simNow() };"},
		{file: "time/time.go", old: "var startNano int64 = runtimeNano() - 1", new: "var startNano int64"},
		// Outside of a bubble, Since and Until would compare a virtual time with the real one.
		{file: "time/time.go", old: "&& !runtimeIsBubbled() {", new: "&& false {", all: true},

		// A goroutine may be stalled wherever it synchronizes.
		{file: "sync/mutex.go", old: "seededLock();", new: "@ m.simLocking();"},
		{file: "sync/mutex.go", old: "\tm.mu.Unlock()", new: "@; m.simUnlocked()"},
		{file: "sync/rwmutex.go", old: "func (rw *RWMutex) RLock() {", new: "@ rw.simLocking();"},
		{file: "sync/rwmutex.go", old: "func (rw *RWMutex) RUnlock() {", new: "@ defer rw.simUnlocked();"},
		{file: "runtime/chan.go", old: "func chansend(c *hchan, ep unsafe.Pointer, block bool, callerpc uintptr) bool {", new: "@ SimYield();"},
		{file: "runtime/chan.go", old: "func chanrecv(c *hchan, ep unsafe.Pointer, block bool) (selected, received bool) {", new: "@ SimYield();"},
		{file: "runtime/select.go", old: "nsends, nrecvs int, block bool) (int, bool) {", new: "@ SimYield();"},

		// System calls and waits for sockets go to the simulated kernel. This also covers x/sys/unix.
		{file: syscalls, old: "func Syscall(trap, a1, a2, a3" + syscallResults, new: intercept3},
		{file: syscalls, old: "func Syscall6(trap, a1, a2, a3, a4, a5, a6" + syscallResults, new: intercept6},
		{file: syscalls, old: "func RawSyscall6(trap, a1, a2, a3, a4, a5, a6" + syscallResults, new: intercept6},
		{file: poller, old: ":= runtime_pollOpen(", new: ":= simOpen("},
		{file: poller, old: "\truntime_pollClose(", new: "\tsimClose("},
		{file: poller, old: "\truntime_pollUnblock(", new: "\tsimUnblock("},
		{file: poller, old: ":= runtime_pollReset(", new: ":= simReset("},
		{file: poller, old: ":= runtime_pollWait(", new: ":= simWait("},
		{file: poller, old: "\truntime_pollSetDeadline(", new: "\tsimSetDeadline("},
		// The holder of a descriptor's lock may now wait in virtual time, so a waiter must end its turn.
		{file: "runtime/sema.go", old: "func poll_runtime_Semacquire(addr *uint32) {", new: "@ if SimCurrent() != nil { semacquire1(addr, false, 0, 0, waitReasonSyncMutexLock); return };"},
		{file: "net/http/transport.go", old: "proxy:  proxyStr,", new: "proxy:  proxyStr + simPool(),"},
	},
}
