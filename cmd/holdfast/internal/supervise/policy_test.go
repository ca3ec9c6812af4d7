package supervise

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const second = time.Second

func testPolicy() *policy {
	return newPolicy(order{Deadline: 100 * second, Notice: 10 * second, Grace: 20 * second})
}

func requireNext(t *testing.T, p *policy, now time.Duration, want action, until time.Duration) {
	t.Helper()
	got, next := p.next(now)
	require.Equal(t, want, got)
	require.Equal(t, until, next)
}

// SUPER-1: without a renewal, both signals come before the deadline.
func TestCommandIsKilledBeforeTheDeadline(t *testing.T) {
	p := testPolicy()
	requireNext(t, p, 0, action{}, 90*second)
	p.obey(80*second, order{Deadline: 200 * second})
	requireNext(t, p, 90*second, action{}, 190*second)
	requireNext(t, p, 190*second, action{signal: syscall.SIGTERM}, 198*second)
	requireNext(t, p, 198*second, action{signal: syscall.SIGKILL}, 199*second)
	require.True(t, p.result.Expired)
}

func TestGracePeriodEndsWithTheLease(t *testing.T) {
	p := testPolicy()
	p.obey(85*second, order{Stop: syscall.SIGHUP})
	requireNext(t, p, 85*second, action{signal: syscall.SIGHUP}, 98*second)
	p.obey(86*second, order{Deadline: 200 * second})
	p.obey(86*second, order{Stop: syscall.SIGTERM})
	requireNext(t, p, 86*second, action{signal: syscall.SIGHUP}, 105*second)
	require.False(t, p.result.Expired)
	p.obey(87*second, order{Lost: true})
	requireNext(t, p, 87*second, action{signal: syscall.SIGTERM}, 87*second+lostGrace)
	require.True(t, p.result.Expired)
}

// SUPER-2: the way in which the command ended decides which of its processes stay.
func TestWhatOutlivesTheCommand(t *testing.T) {
	stopAll := action{signal: syscall.SIGTERM, wait: true}
	for name, c := range map[string]struct {
		code     int
		killedBy syscall.Signal
		late     order
		want     action
		result   Result
	}{
		"success":           {want: action{leave: true}},
		"failure":           {code: 3, want: action{signal: syscall.SIGTERM, wait: true, spareDaemons: true}, result: Result{Code: 3}},
		"killed":            {killedBy: syscall.SIGKILL, want: stopAll, result: Result{Code: 137}},
		"success on signal": {late: order{Stop: syscall.SIGINT}, want: stopAll},
		"success on Ctrl-C": {late: order{Keyboard: syscall.SIGINT}, want: stopAll},
		"killed by Ctrl-C":  {killedBy: syscall.SIGINT, late: order{Keyboard: syscall.SIGINT}, want: stopAll, result: Result{Code: 130, Interrupted: true}},
	} {
		t.Run(name, func(t *testing.T) {
			p := testPolicy()
			p.exit(c.code, c.killedBy)
			requireNext(t, p, 0, action{}, 90*second)
			p.obey(0, c.late)
			p.obey(0, order{Flushed: true})
			got, _ := p.next(0)
			require.Equal(t, c.want, got)
			require.Equal(t, c.result, p.result)
		})
	}
}

func TestCommandThatFinishedInTimeSucceedsWithASuspendedCaller(t *testing.T) {
	p := testPolicy()
	p.exit(0, 0)
	requireNext(t, p, 90*second, action{leave: true}, 90*second)
	require.Zero(t, p.result)
}
