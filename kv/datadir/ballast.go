package datadir

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math/rand/v2"
	"strconv"
	"syscall"

	"github.com/holdfastdb/holdfast/kv/env"
)

// BallastFile is the name of a file whose only purpose is to be deleted when the disk is full.
const BallastFile = "BALLAST"

const (
	// spareFilesDir has spareFiles empty files, which are the ballast of a disk without inodes. A
	// node creates about half as many files to start.
	spareFilesDir = "BALLAST.d"
	spareFiles    = 16
	// probeFile exists while ProbeRoom runs.
	probeFile = "PROBE"
)

// ballastStep is small enough that writing it does not delay the log noticeably.
const ballastStep = 1 << 20

// GrowBallast adds a piece to the ballast of a data directory, and reports whether the ballast has
// reached the given size.
func GrowBallast(files env.FS, dir string, size int64) (complete bool, err error) {
	name := files.PathJoin(dir, BallastFile)
	f, err := files.OpenReadWrite(name)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := files.Stat(name)
	if err != nil {
		return false, err
	}
	if info.Size() >= size {
		return true, createSpareFiles(files, files.PathJoin(dir, spareFilesDir))
	}
	_, err = writePiece(f, info.Size(), size)
	return false, err
}

// writePiece durably extends a file from one size towards another, and returns the new size.
func writePiece(f env.File, from, to int64) (int64, error) {
	// Zeros would take no space on a file system that compresses.
	piece := make([]byte, min(ballastStep, to-from))
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(from))
	_, _ = rand.NewChaCha8(seed).Read(piece) // It never fails.
	if _, err := f.WriteAt(piece, from); err != nil {
		return from, err
	}
	if err := f.SyncData(); err != nil {
		return from, err
	}
	return from + int64(len(piece)), nil
}

func createSpareFiles(files env.FS, dir string) error {
	if err := env.MakeDir(files, dir, 0o700); err != nil {
		return err
	}
	for i := range spareFiles {
		f, err := files.OpenReadWrite(files.PathJoin(dir, strconv.Itoa(i)))
		if err != nil {
			return err
		}
		if err := f.Close(); err != nil {
			return err
		}
	}
	return nil
}

// IsFull reports whether an operation has failed for a lack of space or inodes, or at a quota.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// ProbeRoom returns how many bytes the data directory can really take, up to most, by writing a
// temporary file. Nothing else shows the quota of a user or of a btrfs subvolume. It ends early if
// stopped returns true.
func ProbeRoom(files env.FS, dir string, most int64, stopped func() bool) (room int64, err error) {
	name := files.PathJoin(dir, probeFile)
	f, err := files.Create(name)
	if IsFull(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	for room < most && err == nil && !stopped() {
		room, err = writePiece(f, room, most)
	}
	if IsFull(err) {
		err = nil
	}
	_ = f.Close() // It may report the failed write again.
	return room, errors.Join(err, files.Remove(name))
}

// DropBallast deletes the ballast of a data directory, and reports whether there was one. It may be
// called before Open, which can need space itself.
func DropBallast(files env.FS, dir string) (dropped bool, err error) {
	if ours, err := HasIdentity(files, dir); err != nil || !ours {
		return false, err
	}
	_ = files.RemoveAll(files.PathJoin(dir, spareFilesDir)) // The large file matters more.
	_ = files.Remove(files.PathJoin(dir, probeFile))        // A crash may have left it.
	err = files.Remove(files.PathJoin(dir, BallastFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, files.SyncDir(dir)
}
