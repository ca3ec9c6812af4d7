package schedule

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Variable is the environment variable with which a user asks tests for a schedule, or for a range
// of schedules.
const Variable = "HOLDFAST_SCHEDULE"

// runtimeVariable has the schedule of one process. The edited runtime reads it.
const runtimeVariable = "SEEDED_SCHEDULE"

// NotStarted begins the message of a test that fails because the process for a schedule did not
// start. Such a failure says nothing about the code under test.
const NotStarted = "cannot start the test with a schedule"

// Requested returns the schedules that Variable asks for, or none if it is not set.
func Requested() ([]uint64, error) {
	text := os.Getenv(Variable)
	if text == "" {
		return nil, nil
	}
	first, last, err := ParseRange(text)
	if err != nil || first == 0 || last-first >= maxSchedules {
		return nil, fmt.Errorf("%s is %q, but must be a positive number like 7, or a range like 1-20 with at most %d numbers", Variable, text, maxSchedules)
	}
	var schedules []uint64
	for schedule := first; schedule <= last; schedule++ {
		schedules = append(schedules, schedule)
	}
	return schedules, nil
}

// maxSchedules is more than a day's runs of one test.
const maxSchedules = 1_000_000

// ParseRange parses a number like 7, or a range like 1-500.
func ParseRange(text string) (first, last uint64, err error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, errFirst := strconv.ParseUint(from, 10, 63)
	last, errLast := strconv.ParseUint(to, 10, 63)
	if errFirst != nil || errLast != nil || first > last {
		return 0, 0, fmt.Errorf("%q is neither a number like 7 nor a range like 1-500", text)
	}
	return first, last, nil
}

// Setting returns the assignment to Variable that repeats a run with a schedule. A free-running run
// has the schedule 0, and gets a range of schedules to try.
func Setting(schedule uint64) string {
	if schedule == 0 {
		return Variable + "=1-50"
	}
	return fmt.Sprint(Variable, "=", schedule)
}

// Environ returns the variables to add to the environment of a process, so that it follows a
// schedule.
func Environ(schedule uint64) []string {
	return []string{fmt.Sprint(runtimeVariable, "=", schedule), "GOMAXPROCS=1"}
}

// Supported reports whether this program was built with the overlay.
func Supported() bool { return supported }

// Active reports whether this process follows a schedule.
func Active() bool { return supported && Current() != "" }

// Current returns the schedule that this process was started with, or "".
func Current() string { return os.Getenv(runtimeVariable) }

// Hash identifies the course of this process's bubbles so far: the virtual time of each switch
// between goroutines, how many could run, and which one was chosen. It is 0 without a schedule.
func Hash() uint64 { return runtimeHash() }
