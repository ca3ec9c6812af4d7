package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

var (
	// elsewhere matches the reasons of tests that another step or the nightly run has.
	elsewhere = regexp.MustCompile(`HOLDFAST_TESTS=|[:` + "`" + `] ?make [a-z]`)
	// notApplicable matches the reasons of cases that have nothing to check on any machine.
	notApplicable = regexp.MustCompile(`^(only for a release|a memory engine has one file|the row may be a header)`)
	// missingProgram matches the reasons that an installation would remove.
	missingProgram = regexp.MustCompile(`^(there is no |\S+ is not installed)`)

	// logged matches the start of a message of t.Log or t.Skip.
	logged = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: (.*)`)
	// crashed matches the last output of a test program that the runtime has ended.
	crashed = regexp.MustCompile(`(?ms)^ *--- (?:PASS|SKIP): .*?^((?:panic|fatal error): .*)`)
)

func main() {
	verbose := flag.Bool("v", false, "print the output of all tests")
	file := flag.String("skips", os.DevNull, "append the skipped tests to this `file`")
	flag.Parse()
	if err := run(*verbose, *file); err != nil {
		fmt.Fprintln(os.Stderr, "testlog:", err)
		os.Exit(1)
	}
}

func run(verbose bool, file string) error {
	skips, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(convert(os.Stdin, os.Stdout, skips, verbose), skips.Close())
}

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
}

type printer struct {
	out     io.Writer
	verbose bool
	// held is the output of tests that have not ended, by package and test.
	held map[string]map[string][]byte
	// skipped are the tests that could not run, by reason.
	skipped map[string][]string
}

// convert prints the events of in to out, and the skipped tests to both out and skips.
func convert(in io.Reader, out, skips io.Writer, verbose bool) error {
	p := printer{out: out, verbose: verbose, held: map[string]map[string][]byte{}, skipped: map[string][]string{}}
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			e = event{Output: lines.Text() + "\n"}
		}
		p.handle(e)
	}
	for _, pkg := range slices.Sorted(maps.Keys(p.held)) {
		p.flush(pkg)
	}
	for _, reason := range slices.Sorted(maps.Keys(p.skipped)) {
		kind, tests := "skipped", p.skipped[reason]
		if missingProgram.MatchString(reason) {
			kind = "missing"
		}
		if _, err := fmt.Fprintf(io.MultiWriter(out, skips), "%s: %s (%s)\n", kind, reason, strings.Join(tests, ", ")); err != nil {
			return err
		}
	}
	return lines.Err()
}

func (p *printer) handle(e event) {
	if p.verbose {
		fmt.Fprint(p.out, e.Output)
	}
	if e.Test == "" {
		if strings.HasPrefix(e.Output, "FAIL") || e.Action == "fail" {
			p.flush(e.Package)
		}
		if e.Output != "PASS\n" {
			p.print(e.Output)
		}
		return
	}
	if p.held[e.Package] == nil {
		p.held[e.Package] = map[string][]byte{}
	}
	held := p.held[e.Package]
	switch e.Action {
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			held[e.Test] = append(held[e.Test], e.Output...)
		}
		return
	case "fail":
		p.print(string(held[e.Test]))
	case "skip":
		p.noteSkip(e, held[e.Test])
	case "pass":
	default:
		return
	}
	// The go command gives a timeout or a crash to the test that has printed last, even if that one
	// has ended.
	if crash := crashed.FindSubmatch(held[e.Test]); crash != nil && e.Action != "fail" {
		p.print(string(crash[1]))
	}
	delete(held, e.Test)
}

// print prints what a verbose printer has printed already.
func (p *printer) print(text string) {
	if !p.verbose {
		fmt.Fprint(p.out, text)
	}
}

// flush prints the output of the tests of a package that never ended, as after a timeout.
func (p *printer) flush(pkg string) {
	for _, test := range slices.Sorted(maps.Keys(p.held[pkg])) {
		p.print("--- UNFINISHED: " + test + "\n" + string(p.held[pkg][test]))
	}
	delete(p.held, pkg)
}

// noteSkip takes the first line of the test's last message as the reason.
func (p *printer) noteSkip(e event, output []byte) {
	var reason string
	if messages := logged.FindAllSubmatch(output, -1); messages != nil {
		reason = string(messages[len(messages)-1][1])
	}
	reason = cmp.Or(reason, "no reason given")
	if !elsewhere.MatchString(reason) && !notApplicable.MatchString(reason) {
		pkg := e.Package[strings.LastIndex(e.Package, "/")+1:]
		p.skipped[reason] = append(p.skipped[reason], pkg+"."+e.Test)
	}
}
