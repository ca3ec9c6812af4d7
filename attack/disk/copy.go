package disk

import (
	"cmp"
	"errors"
	"io"
	"os"
)

// CopyFile copies a file without its holes, and returns the number of bytes of its data. If that
// exceeds limit, it copies nothing.
func CopyFile(from, to string, limit int64) (n int64, err error) {
	source, err := os.Open(from)
	if err != nil {
		return 0, err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return 0, err
	}
	data := sparseFile{source}.Data(span{To: info.Size()})
	if data.bytes() > limit {
		return data.bytes(), nil
	}
	goal, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return 0, err
	}
	for _, r := range data {
		_, copyErr := io.Copy(io.NewOffsetWriter(goal, r.From), io.NewSectionReader(source, r.From, r.To-r.From))
		err = cmp.Or(err, copyErr)
	}
	return data.bytes(), errors.Join(err, goal.Truncate(info.Size()), goal.Close())
}
