package datadir

import (
	"errors"
	"io/fs"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/kv/env"
)

// BallastFile is the name of a file whose only purpose is to be deleted when the disk is full.
const BallastFile = "BALLAST"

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
		return true, nil
	}
	// Zeros would take no space on a file system that compresses.
	piece := make([]byte, min(ballastStep, size-info.Size()))
	_, _ = rand.NewChaCha8([32]byte{byte(info.Size() / ballastStep)}).Read(piece) // It never fails.
	if _, err := f.WriteAt(piece, info.Size()); err != nil {
		return false, err
	}
	return false, f.SyncData()
}

// DropBallast deletes the ballast of a data directory, and reports whether there was one. It may be
// called before Open, which can need space itself.
func DropBallast(files env.FS, dir string) (dropped bool, err error) {
	if ours, err := HasIdentity(files, dir); err != nil || !ours {
		return false, err
	}
	err = files.Remove(files.PathJoin(dir, BallastFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, files.SyncDir(dir)
}
