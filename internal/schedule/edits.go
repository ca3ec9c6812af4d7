package schedule

import (
	"embed"
	"go/version"
)

// releases are the releases of Go with which the edits are tested.
const releases = "Go 1.26 and 1.27"

// patch is a change of the standard library.
type patch struct {
	// added has the files that the edits call. Its keys are relative to GOROOT/src, and its values
	// to the directory added.
	added map[string]string
	edits []edit
}

//go:embed added
var addedFiles embed.FS

// edit replaces text in a file of the standard library. No edit adds a line, so that the positions
// in stack traces stay right.
type edit struct {
	// file is relative to GOROOT/src.
	file string
	// old must occur once, or at least once if all is set. In new, @ stands for it.
	old, new string
	all      bool
	// since and before limit the edit to some releases, such as "go1.27". Either may be empty.
	since, before string
}

// appliesTo reports whether the edit is meant for a release of Go.
func (e *edit) appliesTo(release string) bool {
	tooOld := e.since != "" && version.Compare(release, e.since) < 0
	tooNew := e.before != "" && version.Compare(release, e.before) >= 0
	return !tooOld && !tooNew
}

const (
	proc       = "runtime/proc.go"
	maps       = "internal/runtime/maps/"
	seededFile = "runtime/seeded.go"
)

// scheduler makes a bubble follow a schedule.
var scheduler = patch{
	added: map[string]string{
		seededFile:                          "runtime.go.txt",
		maps + "seeded.go":                  "maps.go.txt",
		"sync/seeded.go":                    "sync.go.txt",
		"crypto/internal/sysrand/seeded.go": "sysrand.go.txt",
	},
	edits: edits,
}

var edits = []edit{
	// One goroutine of the bubble has the turn, and the schedule chooses the next one.
	{file: proc, old: "\tgoenvs()", new: "@; seededInit()"},
	{file: proc, old: "func runqput(pp *p, gp *g, next bool) {", new: "@ if seededEnqueue(gp) { return };"},
	{file: proc, old: "func globrunqput(gp *g) {", new: "@ if seededEnqueue(gp) { return };"},
	{file: proc, old: "func execute(gp *g, inheritTime bool) {", new: "@ seededTake(gp);"},
	{file: proc, old: "func park_m(gp *g) {", new: "@ seededPark(gp);"},
	{file: proc, old: "func gosched_m(gp *g) {", new: "@ seededRelease(gp);"},
	{file: proc, old: "func gdestroy(gp *g) {", new: "@ seededRelease(gp);"},
	{file: proc, old: "\t// Poll network.\n", new: "\tif gp := seededNext(); gp != nil { return gp, false, false }\n"},
	{file: proc, old: "!runqempty(pp) || !sched.runq.empty()", new: "@ || seeded.waiting > 0"},
	{file: "runtime/coro.go", old: "setGNoWB(&mp.curg, gnext)", new: "@; seededTake(gnext)"},
	{file: "runtime/synctest.go", old: "// This is newproc, but also", new: "seededBegin(gp) @"},
	{file: "runtime/synctest.go", old: "\ttotal := bubble.total", new: "@; seededRelease(gp)"},
	{file: "sync/mutex.go", old: "func (m *Mutex) Lock() {", new: "@ seededLock();"},
	// The collector yields as often as it has work, which must not end a turn.
	{file: "runtime/mgc.go", old: "\tGosched()", new: "\tgoschedguarded()", all: true},

	// All randomness comes from the schedule.
	{file: "runtime/rand.go", old: "globalRand.state.Init(*seed)", new: "clear(seed[:]); @"},
	{file: "runtime/rand.go", old: "func rand() uint64 {", new: "@ if s := seededStream(&seeded.other); s != nil { return seededDraw(s) };"},
	// A goroutine starts threads at real times, so their generators must not draw from its stream.
	{file: "runtime/rand.go", old: "mp.cheaprand = rand()", new: "mp.cheaprand = bootstrapRand()", before: "go1.27"},
	{file: "runtime/rand.go", old: "mp.cheaprand = uint32(rand())", new: "mp.cheaprand = uint32(bootstrapRand())", since: "go1.27"},
	{file: "runtime/rand.go", old: "mp.cheaprand64 = rand()", new: "mp.cheaprand64 = bootstrapRand()", since: "go1.27"},
	{file: "runtime/rand.go", old: "func maps_rand() uint64 {", new: "@ if seeded.on { return seededMapOffset() };"},
	{file: "runtime/select.go", old: "j := cheaprandn(uint32(norder + 1))", new: "j := uint32(seededRand(&seeded.order) % uint64(norder + 1))"},
	{file: "math/rand/rand.go", old: "runtime_rand runtime.rand", new: "runtime_rand runtime.seededValue"},
	{file: "math/rand/v2/rand.go", old: "runtime_rand runtime.rand", new: "runtime_rand runtime.seededValue"},
	{file: "crypto/internal/sysrand/rand.go", old: "func Read(b []byte) {", new: "@ if seededRead(b) { return };"},
	// A select statement adds its timers in the order of their addresses, so they must draw earlier.
	{file: "runtime/time.go", old: "t.rand = cheaprand()", new: "if !seeded.on { @ }"},
	{file: "runtime/time.go", old: "seq uintptr) bool {", new: "@ if seeded.on && t.isFake && t.rand == 0 { t.rand = uint32(seededRand(&seeded.order)) | 1 };"},

	// A mutex measures how long its goroutines starve in virtual time.
	{file: "runtime/sema.go", old: "func internal_sync_nanotime() int64 {", new: "@ if b := getg().bubble; seeded.on && b != nil { return b.now };"},
	// Collections empty neither pools nor caches with weak pointers, such as that of crypto/tls. The
	// table of reflect keeps its entries alive.
	{file: "runtime/mgc.go", old: "if poolcleanup != nil {", new: "if poolcleanup != nil && !seeded.on {"},
	{file: "runtime/mheap.go", old: "registerWeakPointer(p unsafe.Pointer) unsafe.Pointer {", new: "@ if seeded.on { reflect_addReflectOff(p) };"},

	// The order of a map does not depend on addresses. Keys that differ only in addresses then have
	// the same hash, and must fit into one table.
	{file: maps + "table.go", old: "const maxTableCapacity = 1024", new: "const maxTableCapacity = 8192"},
	{file: maps + "table.go", old: "func (t *table) split(typ *abi.MapType, m *Map) {", new: "@ seededCheckSplit(t);"},
	{file: maps + "table.go", old: "typ.Hasher(", new: "seededHash(typ, ", all: true},
	{file: maps + "map.go", old: "typ.Hasher(", new: "seededHash(typ, ", all: true},
	{file: maps + "runtime.go", old: "typ.Hasher(", new: "seededHash(typ, ", all: true},
	{file: maps + "runtime_fast32.go", old: "typ.Hasher(", new: "seededHash(typ, ", all: true, before: "go1.27"},
	{file: maps + "runtime_fast64.go", old: "typ.Hasher(", new: "seededHash(typ, ", all: true, before: "go1.27"},
	{file: maps + "runtime_faststr.go", old: "typ.Hasher(", new: "seededHash(typ, ", all: true, before: "go1.27"},
	// These fast paths call a hash function of their key's size directly.
	{file: maps + "runtime_fast32.go", old: "hash = memHash32", new: hashOfKey + "memHash32", all: true, since: "go1.27"},
	{file: maps + "runtime_fast64.go", old: "hash = memHash64", new: hashOfKey + "memHash64", all: true, since: "go1.27"},
	{file: maps + "runtime_faststr.go", old: "hash = memHash", new: hashOfKey + "memHash", all: true, since: "go1.27"},
}

// hashOfKey replaces the assignment of a hash, and discards the result of the original call.
const hashOfKey = "hash = seededHash(typ, abi.NoEscape(unsafe.Pointer(&key)), m.seed); _ = "
