package simulate

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
)

// This file tells the limits of the simulation from the bugs of a server (SIMULATE-2).

const limitPrefix = "the run has met a limit of the simulation, and says nothing about the server: "

const sharedVariables = "all nodes and all their starts share the package-level variables of one process. "

// knownLimits has the messages with which a correct server exits in a simulation.
var knownLimits = []struct {
	message *regexp.Regexp
	advice  string
}{
	{regexp.MustCompile(`flag redefined`), sharedVariables + "Give each start its own flag.FlagSet"},
	{regexp.MustCompile(`conflicts with pattern|multiple registrations for`), sharedVariables + "Give each start its own http.ServeMux"},
	{regexp.MustCompile(`duplicate metrics collector`), sharedVariables + "Give each start its own prometheus.Registry"},
	{regexp.MustCompile(`Reuse of exported var name|Register called twice|already registered`), sharedVariables + "Register it once, before simulate.Run"},
	{regexp.MustCompile(`lock held by current process`), sharedVariables + "Open the files below Node.Dir, whose name differs for each start"},
	{regexp.MustCompile(`function not implemented`), "it needs a system call that is not simulated"},
	{regexp.MustCompile(`address family not supported`), "the simulated network has no IPv6"},
	{regexp.MustCompile(`CGO_ENABLED=0`), "a simulation has no cgo"},
}

// limitBehind returns the limit of the simulation that has made a node exit, or "".
func limitBehind(exits []process.Exit) string {
	for _, exit := range exits {
		// A program that calls log.Fatal marks that line in no way, but prints nothing after it.
		lastLine := exit.Output[strings.LastIndex(exit.Output, "\n")+1:]
		for _, limit := range knownLimits {
			for _, line := range []string{exit.Fatal, lastLine} {
				if limit.message.MatchString(line) {
					return fmt.Sprintf("%snode %d has exited, because %s. It printed:\n  %s", limitPrefix, exit.Node, limit.advice, line)
				}
			}
		}
	}
	return ""
}

// maxSpin is the CPU time in which a second of virtual time must pass. It is not measured on the
// wall clock, so a busy machine does not reach it.
var maxSpin = 30 * time.Second

// describeSpinning finds the goroutine that keeps virtual time from passing.
func describeSpinning(stacks []byte) string {
	text := limitPrefix + "computing takes no virtual time, so a loop that never waits stops the run. " +
		"The loop is either endless, or waits for the clock or for another goroutine without blocking."
	// Of those that could run, only the goroutine that has the processor was preempted.
	for stack := range strings.SplitSeq(string(stacks), "\n\n") {
		header, _, _ := strings.Cut(stack, "\n")
		if strings.Contains(header, "synctest bubble") && strings.Contains(header, "runnable") && !strings.Contains(stack, "holdfast/attack/engine") {
			text += fmt.Sprintf("\n\n%.1500s", stack)
		}
	}
	return fmt.Sprintf("%.8000s", text)
}

// caveats says where a run has differed from real machines.
func (o *outcome) caveats() (lines []string) {
	if len(o.Shared) > 0 {
		lines = append(lines, "The nodes have shared package-level variables, which real processes would each have for themselves. "+
			"If those hold the state of a node, the verdict is about the simulation and not about the server. They are locked in "+
			strings.Join(o.Shared, ", ")+".")
	}
	if len(o.Unsupported) > 0 {
		lines = append(lines, "These system calls are not simulated, and have failed: "+strings.Join(o.Unsupported, "; ")+".")
	}
	return lines
}
