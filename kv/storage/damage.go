package storage

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
)

// This file keeps an engine with damaged tables working (STO-9).

// damagePause delays background work that has met damage, which Pebble repeats at once.
const damagePause = time.Second

// readDamage is called on the goroutine that has read a damaged block, before that read fails. It
// is the last moment at which a compaction does not hold Pebble's mutex.
func (p *Pebble) readDamage(info pebble.DataCorruptionInfo) {
	p.badBlocks.add(info)
	if calledFrom(").runCompaction") {
		sleep.For(p.reclaimer.ctx, damagePause)
	}
}

// backgroundError handles the error of a flush, a compaction or the collection of statistics.
// Damage does not stop the engine (STO-9).
func (p *Pebble) backgroundError(err error) {
	err = workError(err)
	switch {
	case errors.Is(err, errNoRoom):
	case errors.Is(err, env.ErrCorrupt) && p.reclaimer.ctx.Err() != nil:
		// The engine is closing, and nothing pauses Pebble's last attempts.
	case errors.Is(err, env.ErrCorrupt):
		p.opts.OnDamage(fmt.Errorf("storage: background work in %s: %w", p.dir, err))
		if calledFrom(").collectTableStats") { // The other callers hold Pebble's mutex.
			sleep.For(p.reclaimer.ctx, damagePause)
		}
	default:
		p.fail(fmt.Errorf("background work: %w", err))
	}
}

// unreadableError makes Pebble treat a block that the disk cannot return like one with a wrong
// checksum.
type unreadableError struct{ error }

func (e unreadableError) Unwrap() []error { return []error{e.error, pebble.ErrCorruption} }

// badBlocks makes repeated reads of a block with a wrong checksum fail at once. For its error
// message, Pebble tries to flip each bit of such a block, which can take a second.
type badBlocks struct{ known atomic.Pointer[[]badBlock] }

type badBlock struct {
	file   string
	offset int64
	err    error
	until  time.Time
}

// A block is read again after badBlockMemory, since the fault may have been in memory.
const badBlockMemory = time.Minute

var blockInMessage = regexp.MustCompile(`block (\d+)/\d+: \S+ checksum mismatch`)

// add remembers the block that an error names. Of concurrent calls, one may have no effect.
func (b *badBlocks) add(info pebble.DataCorruptionInfo) {
	match := blockInMessage.FindStringSubmatch(info.Details.Error())
	if match == nil {
		return
	}
	offset, _ := strconv.ParseInt(match[1], 10, 64)
	if b.check(info.Path, offset) != nil {
		return
	}
	now := time.Now()
	blocks := []badBlock{{info.Path, offset, unreadableError{errors.New(info.Details.Error())}, now.Add(badBlockMemory)}}
	if known := b.known.Load(); known != nil {
		blocks = append(blocks, *known...)
	}
	b.known.Store(new(slices.DeleteFunc(blocks, func(x badBlock) bool { return now.After(x.until) })))
}

// check returns the error of the block at an offset, if that is known to be bad.
func (b *badBlocks) check(file string, offset int64) error {
	known := b.known.Load()
	if known == nil {
		return nil
	}
	for _, x := range *known {
		if x.offset == offset && x.file == file && time.Now().Before(x.until) {
			return x.err
		}
	}
	return nil
}

// checkedTable is a table whose reads report damage as Pebble expects it.
type checkedTable struct {
	vfs.File
	name      string
	badBlocks *badBlocks
}

// ReadAt implements vfs.File.
func (t checkedTable) ReadAt(p []byte, offset int64) (int, error) {
	if err := t.badBlocks.check(t.name, offset); err != nil {
		return 0, err
	}
	n, err := t.File.ReadAt(p, offset)
	if err != nil && env.IsUnreadable(err) {
		err = unreadableError{err}
	}
	return n, err
}
