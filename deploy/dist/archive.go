package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"time"
)

// archive returns a .tar.gz file that has the contents in the directory dir.
func archive(dir string, contents []file, modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	w := tar.NewWriter(zipped)
	for _, f := range contents {
		if f.archive == "" {
			continue
		}
		header := &tar.Header{Name: dir + "/" + f.archive, Mode: int64(f.mode()), Size: int64(len(f.data)), ModTime: modified}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.Close(), zipped.Close())
	return out.Bytes(), err
}

// compress is `gzip -9n`, which Debian requires for documentation.
func compress(data []byte) []byte {
	var out bytes.Buffer
	// The level is valid, and writes to a buffer cannot fail.
	w, _ := gzip.NewWriterLevel(&out, gzip.BestCompression)
	_, _ = w.Write(data)
	_ = w.Close()
	return out.Bytes()
}
