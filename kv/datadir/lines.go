package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
)

// formatVersion is the version of the files this program writes, and the newest it reads.
const formatVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// seal builds the content of a file: a header with the version, the lines, and a checksum of both.
// The format is text, so that people can read it.
func seal(name string, lines []string) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "holdfast %s %d\n", name, formatVersion)
	for _, line := range lines {
		b.WriteString(line)
		b.WriteByte('\n')
	}
	body := []byte(b.String())
	return fmt.Appendf(body, "crc32c %08x\n", checksum(body))
}

// unseal verifies the content of a file and returns its lines.
func unseal(name string, data []byte) ([]string, error) {
	text, complete := strings.CutSuffix(string(data), "\n")
	lines := strings.Split(text, "\n")
	version, ok := strings.CutPrefix(lines[0], "holdfast "+name+" ")
	number, err := strconv.ParseUint(version, 10, 31)
	if !complete || !ok || err != nil || len(lines) < 2 {
		return nil, fmt.Errorf("%w: it is not a %s file", ErrDamaged, name)
	}
	last := lines[len(lines)-1]
	body := data[:len(data)-len(last)-1]
	if want := fmt.Sprintf("crc32c %08x", checksum(body)); last != want {
		return nil, fmt.Errorf("%w: its last line is %.40q and should be %q", ErrDamaged, last, want)
	}
	if number > formatVersion {
		return nil, fmt.Errorf("%w: version %d, this program knows up to %d", ErrNewerFormat, number, formatVersion)
	}
	return lines[1 : len(lines)-1], nil
}

// readLines returns the lines of a file of the directory; found is false if there is none. Errors:
// ErrDamaged, ErrNewerFormat, and file system errors.
func readLines(files env.FS, dir, name string) (lines []string, found bool, err error) {
	data, err := readSmallFile(files, files.PathJoin(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err == nil {
		lines, err = unseal(name, data)
	}
	if err != nil {
		return nil, false, fmt.Errorf("reading %s: %w", name, err)
	}
	return lines, true, nil
}

func writeLines(files env.FS, dir, name string, lines []string) error {
	return env.ReplaceFile(files, files.PathJoin(dir, name), seal(name, lines))
}

// updateLines is like writeLines, but skips a file that already has this content, even though it
// may not be durable.
func updateLines(files env.FS, dir, name string, lines []string) error {
	if old, err := readSmallFile(files, files.PathJoin(dir, name)); err == nil && bytes.Equal(old, seal(name, lines)) {
		return nil
	}
	return writeLines(files, dir, name, lines)
}

// peersFile is the name of the address book.
const peersFile = "PEERS"

// ReadPeers returns the addresses that WritePeers stored last, nil if it never did. Errors:
// ErrDamaged, ErrNewerFormat, and file system errors. They only deserve a warning, because the
// addresses are also known elsewhere.
func ReadPeers(files env.FS, dir string) (map[env.NodeID]string, error) {
	lines, found, err := readLines(files, dir, peersFile)
	if !found {
		return nil, err
	}
	peers := make(map[env.NodeID]string, len(lines))
	for _, line := range lines {
		id, address, found := strings.Cut(line, "=")
		node, err := strconv.ParseUint(id, 10, 32)
		if !found || err != nil || node == 0 || address == "" {
			return nil, fmt.Errorf("%w: the line %q is not of the form node=address", ErrDamaged, line)
		}
		peers[env.NodeID(node)] = address
	}
	return peers, nil
}

// WritePeers replaces the address book when the configuration of the cluster has changed. Nodes
// whose address is unknown ("") or not a line of text are left out.
func WritePeers(files env.FS, dir string, peers map[env.NodeID]string) error {
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		address := peers[id]
		if address == "" || strings.ContainsAny(address, "\r\n") || id == 0 || id > 1<<32-1 {
			continue
		}
		lines = append(lines, fmt.Sprintf("%d=%s", id, address))
	}
	return updateLines(files, dir, peersFile, lines)
}
