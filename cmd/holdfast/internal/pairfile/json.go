package pairfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// maxFields bounds the fields of one JSON object.
const maxFields = 1000

// object is a JSON object whose values are not yet decoded.
type object map[string]json.RawMessage

// jsonFile reads pairs from JSON.
type jsonFile struct {
	dec    *json.Decoder
	lines  *lineReader
	layout *Layout
	emit   func(Pair) error
	pairs  int
	etcd   etcdDump
	// records is Options.Records.
	records bool
}

func readJSON(in io.Reader, records bool, layout *Layout, emit func(Pair) error) error {
	layout.Format = FormatJSON
	lines := &lineReader{r: in, left: maxPair}
	f := &jsonFile{dec: json.NewDecoder(lines), lines: lines, layout: layout, emit: emit, records: records}
	for {
		switch err := f.value(); {
		case err == io.EOF && records && f.etcd.revision == 0:
			return ErrNotEtcd
		case err == io.EOF:
			return f.etcd.finish(f.pairs, layout)
		case err != nil:
			return err
		}
	}
}

// wrong adds the current line number to an error.
func (f *jsonFile) wrong(err error) error {
	offset := f.dec.InputOffset()
	if syntax, is := errors.AsType[*json.SyntaxError](err); is {
		offset = max(offset, syntax.Offset-1)
		err = fmt.Errorf("not valid JSON: %w", err)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		offset, err = f.lines.end(), errors.New("the file ends in the middle")
	}
	return fmt.Errorf("line %d: %w", f.lines.at(offset), err)
}

// value reads a pair, a list of pairs, or an object that contains such a list.
func (f *jsonFile) value() error {
	start, err := f.dec.Token()
	if err == io.EOF {
		return err
	}
	if err != nil {
		return f.wrong(err)
	}
	switch start {
	case json.Delim('['):
		return f.list(false)
	case json.Delim('{'):
		return f.topObject()
	}
	return f.wrong(errNoPair)
}

// list reads the pairs of a list, after its opening bracket. etcd is set for etcd's list "kvs".
func (f *jsonFile) list(etcd bool) error {
	for f.dec.More() {
		start, err := f.dec.Token()
		if err != nil {
			return f.wrong(err)
		}
		if start != json.Delim('{') {
			return f.wrong(errNoPair)
		}
		line := f.lines.at(f.dec.InputOffset() - 1)
		fields, _, err := f.object(false)
		if err == nil {
			err = f.pair(line, fields, etcd)
		}
		if err != nil {
			return err
		}
	}
	if _, err := f.dec.Token(); err != nil {
		return f.wrong(err)
	}
	return nil
}

// object reads an object, after its opening brace. At the top level, it also reads the pairs of a
// list in the object, and reports whether there was such a list.
func (f *jsonFile) object(top bool) (fields object, listed bool, err error) {
	fields = object{}
	for f.dec.More() {
		token, err := f.dec.Token()
		if err != nil {
			return nil, false, f.wrong(err)
		}
		name, _ := token.(string) // The names in an object are strings.
		switch {
		case top && (name == "kvs" || name == "pairs"):
			if start, err := f.dec.Token(); err != nil || start != json.Delim('[') {
				return nil, false, f.wrong(fmt.Errorf("%s is not a list", name))
			}
			if err := f.list(name == "kvs"); err != nil {
				return nil, false, err
			}
			listed = true
			continue
		case fields[name] != nil:
			return nil, false, f.wrong(fmt.Errorf("the object has the field %s twice", excerpt([]byte(name))))
		case len(fields) == maxFields:
			return nil, false, f.wrong(errNoPair)
		}
		var raw json.RawMessage
		if err := f.dec.Decode(&raw); err != nil {
			return nil, false, f.wrong(err)
		}
		fields[name] = raw
	}
	if _, err := f.dec.Token(); err != nil {
		return nil, false, f.wrong(err)
	}
	return fields, listed, nil
}

// topObject reads a top-level object, after its opening brace. The object is a pair, a container of
// pairs, or an etcd lease.
func (f *jsonFile) topObject() error {
	line := f.lines.at(f.dec.InputOffset() - 1)
	before := f.pairs
	fields, listed, err := f.object(true)
	switch {
	case err != nil:
		return err
	case fields["key"] != nil:
	case fields["granted-ttl"] != nil:
		f.lines.left = maxPair
		if f.records {
			return f.record(line, fields, leaseRecord)
		}
		return atLine(line, f.etcd.addLease(fields))
	case fields["next"] != nil && listed:
		return errors.New("the file has only a part of the keys: use `holdfast export`, or `holdfast scan --limit 0 -o json`")
	case listed || fields["header"] != nil:
		f.etcd.addResponse(fields, before)
		if f.records {
			return f.record(line, fields, f.etcd.revisionRecord)
		}
		return nil
	}
	return f.pair(line, fields, false)
}

// pair decodes a pair and passes it on.
func (f *jsonFile) pair(line int, fields object, etcd bool) error {
	f.lines.left = maxPair
	var p Pair
	var err error
	if etcd || fields["mod_revision"] != nil {
		f.layout.Format = FormatEtcd
		p, err = f.etcd.pair(fields)
		if f.records && err == nil {
			p, err = keyRecord(p, fields)
		}
	} else if f.records {
		err = ErrNotEtcd
	} else {
		p, err = exportedPair(fields, f.layout)
	}
	if err != nil {
		return atLine(line, err)
	}
	p.Line = line
	f.pairs++
	return f.emit(p)
}

// record decodes a lease or a revision of etcd, and passes it on.
func (f *jsonFile) record(line int, fields object, decode func(object) (*etcdpb.Record, error)) error {
	f.layout.Format = FormatEtcd
	r, err := decode(fields)
	if err != nil {
		return atLine(line, err)
	}
	return f.emit(Pair{Line: line, Record: r})
}

func atLine(line int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// lineReader maps offsets to line numbers, and bounds the bytes that are read for one pair.
type lineReader struct {
	r io.Reader
	// left is the number of bytes that may still be read for the current pair.
	left int
	// breaks is the number of line breaks before offset, and ahead is the text read after offset.
	breaks int
	offset int64
	ahead  bytes.Buffer
}

// Read implements io.Reader. It fills p if it can, because json.Decoder scans pending white space
// again after each read, which takes quadratic time if reads are short.
func (l *lineReader) Read(p []byte) (n int, err error) {
	if l.left <= 0 {
		return 0, errLarge
	}
	p = p[:min(len(p), l.left)]
	for n < len(p) && err == nil {
		var more int
		more, err = l.r.Read(p[n:])
		n += more
	}
	l.ahead.Write(p[:n])
	l.left -= n
	return n, err
}

// end returns the number of bytes read.
func (l *lineReader) end() int64 { return l.offset + int64(l.ahead.Len()) }

// at returns the line of an offset. Offsets must not decrease from call to call.
func (l *lineReader) at(offset int64) int {
	passed := l.ahead.Next(int(max(offset-l.offset, 0)))
	l.breaks += bytes.Count(passed, []byte("\n"))
	l.offset += int64(len(passed))
	return l.breaks + 1
}
