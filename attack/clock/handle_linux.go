//go:build amd64 || arm64

package clock

import (
	"encoding/binary"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

const (
	// sysTime is the number of time(2), which only amd64 has.
	sysTime = 201
	// futexRealtime is FUTEX_CLOCK_REALTIME, and absolute is TIMER_ABSTIME and TFD_TIMER_ABSTIME.
	futexRealtime = 256
	absolute      = 1
	// A deadline after wallEpoch, in 2001, is a time of the wall clock. The other clocks count from
	// the start of the machine. The calls for timers do not name their clock.
	wallEpoch = 1_000_000_000
	// maxCorrected bounds Clock.corrected.
	maxCorrected = 1 << 14
)

// deadlines are the calls that wait until a time, with the place of their struct timespec.
var deadlines = []struct {
	sandbox.Rule
	arg, offset uint64
}{
	{Rule: sandbox.Rule{Number: unix.SYS_FUTEX, Arg: 1, Flags: futexRealtime}, arg: 3},
	{Rule: sandbox.Rule{Number: unix.SYS_CLOCK_NANOSLEEP, Arg: 1, Flags: absolute}, arg: 2},
	{Rule: sandbox.Rule{Number: unix.SYS_TIMERFD_SETTIME, Arg: 1, Flags: absolute}, arg: 2, offset: 16},
	{Rule: sandbox.Rule{Number: unix.SYS_TIMER_SETTIME, Arg: 1, Flags: absolute}, arg: 2, offset: 16},
}

// Rules implements sandbox.Handler.
func (c *Clock) Rules() []sandbox.Rule {
	rules := []sandbox.Rule{{Number: unix.SYS_EXECVE}, {Number: unix.SYS_EXECVEAT}, {Number: unix.SYS_GETTIMEOFDAY}}
	for _, id := range []uint32{unix.CLOCK_REALTIME, unix.CLOCK_REALTIME_COARSE, unix.CLOCK_TAI} {
		rules = append(rules, sandbox.Rule{Number: unix.SYS_CLOCK_GETTIME, Flags: id, Equal: true})
	}
	if runtime.GOARCH == "amd64" {
		rules = append(rules, sandbox.Rule{Number: sysTime})
	}
	for _, d := range deadlines {
		rules = append(rules, d.Rule)
	}
	return rules
}

// Handle implements sandbox.Handler.
func (c *Clock) Handle(call *sandbox.Call) sandbox.Action {
	offset := time.Duration(c.offset.Load())
	switch {
	case call.Number == unix.SYS_EXECVE || call.Number == unix.SYS_EXECVEAT:
		return sandbox.ContinueWithoutVDSO
	case offset == 0:
	case call.Number == unix.SYS_CLOCK_GETTIME:
		var ts unix.Timespec
		if unix.ClockGettime(int32(call.Args[0]), &ts) == nil {
			now := time.Unix(ts.Unix()).Add(offset)
			return c.answer(call, 0, call.Args[1], now.Unix(), int64(now.Nanosecond()))
		}
	case call.Number == unix.SYS_GETTIMEOFDAY:
		now := time.Now().Add(offset)
		call.Write(call.Args[1], make([]byte, 8)) // The obsolete time zone, if it is asked for.
		return c.answer(call, 0, call.Args[0], now.Unix(), int64(now.Nanosecond()/1000))
	case call.Number == sysTime && runtime.GOARCH == "amd64":
		now := time.Now().Add(offset).Unix()
		return c.answer(call, now, call.Args[0], now)
	default:
		for _, d := range deadlines {
			if d.Number == call.Number && call.Args[d.arg] != 0 {
				c.correct(call, call.Args[d.arg]+d.offset, offset)
			}
		}
	}
	return sandbox.Continue
}

// answer returns a value from a call, and stores fields at an address unless it is null.
func (c *Clock) answer(call *sandbox.Call, value int64, address uint64, fields ...int64) sandbox.Action {
	if address != 0 && !call.Write(address, encode(fields...)) {
		return sandbox.Continue // The kernel reports the bad address.
	}
	c.reads.Add(1)
	return call.Return(value)
}

func encode(fields ...int64) (data []byte) {
	for _, f := range fields {
		data = binary.NativeEndian.AppendUint64(data, uint64(f))
	}
	return data
}

// correct translates a deadline from the shifted clock to the true one (WALL-2).
func (c *Clock) correct(call *sandbox.Call, address uint64, offset time.Duration) {
	data := call.Read(address, 16)
	if len(data) < 16 {
		return
	}
	seconds := int64(binary.NativeEndian.Uint64(data))
	deadline := time.Unix(seconds, int64(binary.NativeEndian.Uint64(data[8:])))
	// A very large number stands for "never", and could overflow.
	if seconds < wallEpoch || seconds > 1000*wallEpoch || deadline.Equal(c.corrected[address]) {
		return
	}
	if c.corrected == nil || len(c.corrected) >= maxCorrected {
		c.corrected = map[uint64]time.Time{}
	}
	deadline = deadline.Add(-offset)
	c.corrected[address] = deadline
	call.Write(address, encode(deadline.Unix(), int64(deadline.Nanosecond())))
}
