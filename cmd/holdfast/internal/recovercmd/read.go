package recovercmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
)

const (
	// maxFileBytes and maxFileValues bound inspections and plans, at several times those of the
	// largest cluster. The size alone does not bound the memory, since "{}," decodes to a whole
	// struct.
	maxFileBytes  = 32 << 20
	maxFileValues = 1 << 18
)

// read reads the output of another command of this version.
func read(file string, into any, command string) error {
	f, err := os.Open(file)
	if err != nil {
		return exit.With(exit.Failure, err, "")
	}
	defer f.Close()
	if err := decode(f, into); err != nil {
		return exit.With(exit.Failure, fmt.Errorf("%s is not the output of `holdfast recover %s`: %w", file, command, err), "repeat that command, with this version of holdfast")
	}
	return nil
}

// decode decodes the only JSON value of a file. PowerShell redirects output as UTF-16.
func decode(in io.Reader, into any) error {
	data, err := io.ReadAll(io.LimitReader(textfile.Decode(in, 4096), maxFileBytes+1))
	switch {
	case err != nil:
		return err
	case len(data) > maxFileBytes:
		return fmt.Errorf("it is larger than %d MiB", maxFileBytes>>20)
	case bytes.Count(data, []byte(",")) > maxFileValues:
		return fmt.Errorf("it has more than %d values", maxFileValues)
	case len(bytes.TrimSpace(data)) == 0:
		return errors.New("it is empty")
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("%.200s", err) // it may quote a field of any length
	}
	if len(bytes.TrimSpace(data[d.InputOffset():])) > 0 {
		return errors.New("more text follows the first JSON value; each output needs a file of its own")
	}
	return nil
}
