//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
)

// placeDepth is the number of frames outside the standard library that tell places apart. With
// fewer, all callers of a small accessor would share one place.
const placeDepth = 3

// places finds out where in the code a goroutine is.
type places struct {
	// byHash caches the places by a hash of their return addresses, and frames what each return
	// address stands for.
	byHash map[uint64]*place
	byName map[string]*place
	frames map[uintptr][]frame
	// mainModule may have no dot in its path, as the packages of the standard library.
	mainModule string
}

type place struct {
	plan.Place
	stack []string
}

type frame struct {
	function, file string
	line           int
	// offset counts the lines from the beginning of the function, so that an edit elsewhere in the
	// file keeps the name of a place.
	offset           int
	standard, kernel bool
}

func (f frame) String() string {
	return fmt.Sprintf("%s (%s:%d)", path.Base(f.function), path.Base(f.file), f.line)
}

func newPlaces() places {
	p := places{byHash: map[uint64]*place{}, byName: map[string]*place{}, frames: map[uintptr][]frame{}, mainModule: "main"}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Path != "" {
		p.mainModule = info.Main.Path
	}
	return p
}

// here returns the place from which the kernel was entered.
func (p *places) here() *place {
	var pcs [16]uintptr
	n := returnAddresses(pcs[:])
	var hash uint64
	for _, pc := range pcs[:n] {
		hash = (hash ^ uint64(pc)) * 0x9e3779b97f4a7c15
		hash ^= hash >> 29
	}
	if known := p.byHash[hash]; known != nil {
		return known
	}
	frames := p.userFrames(pcs[:n])
	frames = frames[:min(len(frames), placeDepth)]
	var parts []string
	for _, f := range frames {
		parts = append(parts, fmt.Sprintf("%s+%d", f.function, f.offset))
	}
	name := strings.Join(parts, " ")
	if p.byName[name] == nil {
		p.byName[name] = &place{Place: plan.Place{Name: name}, stack: describeFrames(frames)}
	}
	p.byHash[hash] = p.byName[name]
	return p.byName[name]
}

// fullStack describes the frames from which the kernel was entered, innermost first.
func (p *places) fullStack() []string {
	var pcs [32]uintptr
	return describeFrames(p.userFrames(pcs[:returnAddresses(pcs[:])]))
}

func describeFrames(frames []frame) []string {
	var lines []string
	for _, f := range frames {
		lines = append(lines, f.String())
	}
	if lines == nil {
		return []string{"the runtime"}
	}
	return lines
}

// userFrames returns the frames outside the standard library. If there are none, as in the
// goroutines of package net/http, it returns those that say most.
func (p *places) userFrames(pcs []uintptr) []frame {
	all := p.callers(pcs)
	if user := slices.DeleteFunc(slices.Clone(all), func(f frame) bool { return f.standard }); len(user) > 0 {
		return user
	}
	return slices.DeleteFunc(all, func(f frame) bool { return strings.HasPrefix(f.function, "syscall.") })
}

// callers returns the frames of some return addresses, without those of the kernel, the runtime and
// package sync.
func (p *places) callers(pcs []uintptr) (all []frame) {
	for _, pc := range pcs {
		for _, f := range p.framesAt(pc) {
			if !f.kernel {
				all = append(all, f)
			}
		}
	}
	return all
}

// ownPackage begins the names of the functions of package simulate and its parts.
const ownPackage = "github.com/holdfastdb/holdfast/attack/simulate"

// framesAt returns several frames if calls were inlined.
func (p *places) framesAt(pc uintptr) []frame {
	if frames, known := p.frames[pc]; known {
		return frames
	}
	var frames []frame
	// The runtime only expands the calls that were inlined if another address follows.
	for expanded, more := runtime.CallersFrames([]uintptr{pc, 0}), true; more; {
		var f runtime.Frame
		if f, more = expanded.Next(); f.Function == "" {
			continue
		}
		offset := f.Line
		if f.Func != nil {
			_, first := f.Func.FileLine(f.Entry)
			offset -= first
		}
		top, _, _ := strings.Cut(f.Function, "/")
		isOneElement := top == f.Function
		standard := (isOneElement || !strings.Contains(top, ".")) && !strings.HasPrefix(f.Function, p.mainModule)
		isOwn := strings.HasPrefix(f.Function, ownPackage) && !strings.HasSuffix(f.File, "_test.go")
		inKernel := isOwn || hasAnyPrefix(f.Function, "runtime.", "sync.", "internal/sync.")
		frames = append(frames, frame{f.Function, f.File, f.Line, offset, standard, inKernel})
	}
	p.frames[pc] = frames
	return frames
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}
