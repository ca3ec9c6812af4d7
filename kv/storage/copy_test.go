package storage_test

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// Goal: a copy has everything, and neither directory sees later changes of the other. Method: on
// real files, which are linked, and in a file system without links; change both afterwards.
func TestCopiesAreIndependent(t *testing.T) {
	type plain struct{ env.FS } // hides links
	for name, fs := range map[string]env.FS{"links": storage.Files(vfs.Default), "no links": plain{storage.Files(vfs.Default)}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			from, to := filepath.Join(dir, "from"), filepath.Join(dir, "deep", "to")
			open := func(dir string) *storage.Pebble {
				e, err := storage.OpenPebble(dir, fs, storage.PebbleOptions{})
				require.NoError(t, err)
				return e
			}
			a := open(from)
			var w work
			require.NoError(t, w.run(a))
			require.NoError(t, a.Flush())
			require.NoError(t, a.Close())
			want := w.last()
			require.NoError(t, storage.CopyPebble(from, to, fs))
			require.NoError(t, storage.VerifyPebble(to, fs))

			e := open(to)
			apply(t, e, func(b env.Batch) { b.DeleteRange([]byte("a"), []byte("zz")) })
			require.NoError(t, e.Flush())
			require.NoError(t, e.Close())
			require.NoError(t, storage.VerifyPebble(from, fs))
			a = open(from)
			requireState(t, want, a)
			require.NoError(t, a.Close())
		})
	}
	require.Error(t, storage.CopyPebble(filepath.Join(t.TempDir(), "missing"), t.TempDir(), storage.Files(vfs.Default)))
}
