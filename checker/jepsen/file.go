package jepsen

import "io"

// File is a parsed history whose operations have not been interpreted yet. It can be converted any
// number of times, to registers, transactions or objects.
type File struct {
	events []event
}

// Parse reads a history in any of the supported syntaxes.
func Parse(from io.Reader) (*File, error) {
	events, err := readEvents(from)
	if err != nil {
		return nil, err
	}
	return &File{events: events}, nil
}
