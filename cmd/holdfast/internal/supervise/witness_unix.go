//go:build linux || darwin

package supervise

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

const (
	// witnessMemory is how long the witness remembers a signal.
	witnessMemory = time.Second
	// witnessDelay is how long the witness waits for a signal that it is asked about.
	witnessDelay = 100 * time.Millisecond
)

// witness is an idle process in the caller's process group. Ctrl-C reaches the command directly,
// and an interactive command survives it, whereas `kill -INT` for the caller alone must stop the
// command. A Go program cannot see who sent a signal, so the caller asks the witness whether it got
// the signal too. A process without a terminal has a nil witness, which has seen no signal.
type witness struct {
	cmd       *exec.Cmd
	questions io.WriteCloser
	answers   io.Reader
}

func hasTerminal() bool {
	tty, err := os.Open("/dev/tty")
	if err == nil {
		tty.Close()
	}
	return err == nil
}

func startWitness() *witness {
	if !hasTerminal() {
		return nil
	}
	cmd := helperCommand(witnessName)
	questions, err := cmd.StdinPipe()
	if err != nil {
		return nil
	}
	answers, err := cmd.StdoutPipe()
	if err != nil || cmd.Start() != nil {
		return nil
	}
	return &witness{cmd: cmd, questions: questions, answers: answers}
}

// saw reports whether a signal that this process has just received went to its whole group.
func (w *witness) saw(s syscall.Signal) bool {
	if w == nil {
		return false
	}
	_, _ = w.questions.Write([]byte{byte(s)})
	_ = w.cmd.Process.Signal(syscall.SIGCONT) // after Ctrl-Z, the user may have resumed only the caller
	answer := make([]byte, 1)
	_, err := io.ReadFull(w.answers, answer)
	return err != nil || answer[0] == 1 // the signal kills a witness that is still starting
}

func (w *witness) close() {
	if w != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
}

// witnessMain is the witness's main function. It reads signal numbers, and responds to each with 1
// or 0.
func witnessMain() int {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, StopSignals()...)
	received := map[os.Signal]time.Time{}
	var asked os.Signal
	var giveUp <-chan time.Time
	for questions := bytesOf(os.Stdin); ; {
		gaveUp := false
		select {
		case s := <-signals:
			received[s] = time.Now()
		case number, open := <-questions:
			if !open {
				return 0
			}
			asked, giveUp = syscall.Signal(number), time.After(witnessDelay)
		case <-giveUp:
			flushSignals()
			for gaveUp = true; len(signals) > 0; {
				received[<-signals] = time.Now()
			}
		}
		answer := byte(0)
		if asked != nil && time.Since(received[asked]) < witnessMemory {
			answer = 1
		}
		if answer == 1 || gaveUp {
			_, _ = os.Stdout.Write([]byte{answer})
			asked, giveUp = nil, nil
		}
	}
}

// bytesOf returns the bytes of a stream. The channel is closed when the stream ends.
func bytesOf(r io.Reader) <-chan byte {
	c := make(chan byte, 16)
	go func() {
		defer close(c)
		for b := make([]byte, 1); ; c <- b[0] {
			if _, err := io.ReadFull(r, b); err != nil {
				return
			}
		}
	}()
	return c
}
