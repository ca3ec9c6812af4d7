package pairfile

import (
	"io"
	"regexp"
)

// leadingComments matches the comment lines at the start of a file, and the white space after them.
var leadingComments = regexp.MustCompile(`^(\s*(#|//)[^\n]*\n)+\s*`)

// commentFilter replaces the lines of JSON that begin with # or // by spaces, which keeps the
// numbers of the other lines. No line of valid JSON begins like that.
type commentFilter struct {
	r      io.Reader
	layout *Layout
	// begun is set after the indentation of a line. comment is set if that line is a comment, and
	// slash if it has had only one slash so far.
	begun, comment, slash bool
}

// Read implements io.Reader.
func (f *commentFilter) Read(p []byte) (int, error) {
	n, err := f.r.Read(p)
	for i, c := range p[:n] {
		switch {
		case f.slash && c != '/': // The end of a /* comment may be on another line.
			f.slash, f.comment = false, false
			p[i] = '/' // The parser reports it.
		case c == '\n':
			f.begun, f.comment = false, false
		case f.begun:
			f.slash = false
		case c == '#' || c == '/':
			f.begun, f.comment, f.slash = true, true, c == '/'
			f.layout.note("lines that begin with # or // are comments, and were skipped")
		case c > ' ':
			f.begun = true
		}
		if f.comment {
			p[i] = ' '
		}
	}
	return n, err
}
