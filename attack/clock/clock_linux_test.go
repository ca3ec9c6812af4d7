//go:build amd64 || arm64

package clock

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "program" {
		programs[os.Args[2]]()
		unix.Exit(0)
	}
	os.Exit(m.Run())
}

// programs print the time in seconds.
var programs = map[string]func(){
	"now": func() { fmt.Println(time.Now().Unix()) },
	"gettimeofday": func() {
		var tv unix.Timeval
		_ = unix.Gettimeofday(&tv)
		fmt.Println(tv.Sec)
	},
	// The main thread is busy, so another one executes the program and takes over its ID.
	"exec in a thread": func() {
		var wg sync.WaitGroup
		wg.Go(func() { panic(syscall.Exec("/bin/date", []string{"date", "+%s"}, nil)) })
		wg.Wait()
	},
	// WALL-2: with the clock ahead, an uncorrected wait would take years. With the clock behind,
	// it would end too early, and so would one that is corrected twice.
	"sleep": func() {
		const nap = 50 * time.Millisecond
		began := time.Now()
		deadline := unix.NsecToTimespec(began.Add(nap).UnixNano())
		for range 2 {
			for unix.ClockNanosleep(unix.CLOCK_REALTIME, unix.TIMER_ABSTIME, &deadline, nil) != nil {
			}
		}
		if time.Since(began) >= nap/2 {
			fmt.Println(time.Now().Unix())
		}
	},
}

// WALL-1, WALL-2.
func TestProgramsSeeTheOffset(t *testing.T) {
	if err := sandbox.Check(); err != nil {
		t.Skip(err)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	commands := []string{"date +%s", "PATH=/missing:$PATH env env date +%s | cat"}
	for name := range programs {
		commands = append(commands, fmt.Sprintf("exec %q program %q", self, name))
	}
	const year = 365 * 24 * time.Hour
	for _, offset := range []time.Duration{-year, 0, year} {
		for _, command := range commands {
			var c Clock
			c.Shift(offset)
			var out strings.Builder
			p, err := sandbox.Start(sandbox.Config{Path: "sh", Args: []string{"-c", command}, Handler: &c, Stdout: &out, Stderr: os.Stderr})
			require.NoError(t, err)
			_, err = p.Wait()
			require.NoError(t, err)
			var seconds int64
			_, err = fmt.Sscan(out.String(), &seconds)
			require.NoError(t, err, command)
			require.WithinDuration(t, time.Now().Add(offset), time.Unix(seconds, 0), year/2, command)
			require.Equal(t, offset != 0, c.Reads() > 0, command)
		}
	}
}
