package released

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// The commits of the released versions. .ci/nightly reads newestRelease.
const (
	firstRelease  = "5506c95"
	secondRelease = "ec1f492"
	thirdRelease  = "edcdb9d7"
	fourthRelease = "c365d486"
	fifthRelease  = "e9417378"
	newestRelease = "18c535b9"
)

// newestLevel is the highest feature level of the newest release.
const newestLevel = 10

var releases = []string{firstRelease, secondRelease, thirdRelease, fourthRelease, fifthRelease, newestRelease}

// setsForSize returns the sets of the newest release, and from the full size on those of all.
func setsForSize() []set {
	return slices.DeleteFunc(slices.Clone(sets), func(s set) bool {
		return s.commit != newestRelease && !testsize.AtLeast(testsize.Full)
	})
}

// set is the data of one released cluster of three nodes.
type set struct {
	// commit is the release that wrote it.
	commit, name string
	partitions   int
	flags        []string
	// erased are keys that once had a value.
	erased []string
	// killed is set if all nodes ended with SIGKILL instead of SIGTERM.
	killed bool
	// secure is set if the cluster has certificates and users.
	secure bool
}

// cluster is the name that the clusters of all sets were founded with.
const cluster = "compat"

var erased = []string{"probe", "user/140", "user/141", "user/142", "user/143", "user/144"}

// compactSoon makes the engine write tables.
var compactSoon = []string{"--compact-size", "64KiB"}

var (
	shardedSet = set{commit: newestRelease, name: "sharded", partitions: 4, flags: compactSoon, erased: erased}
	sets       = []set{
		{commit: firstRelease, name: "killed", partitions: 16, erased: erased, killed: true},
		{commit: firstRelease, name: "clean", partitions: 16, flags: compactSoon, erased: erased},
		{commit: firstRelease, name: "onegroup", partitions: 0, erased: erased, killed: true},
		{commit: secondRelease, name: "sharded", partitions: 4, flags: compactSoon, erased: erased},
		{commit: secondRelease, name: "onegroup", partitions: 0, erased: erased, killed: true},
		{commit: secondRelease, name: "secure", partitions: 4, erased: erased, killed: true, secure: true},
		{commit: thirdRelease, name: "sharded", partitions: 4, flags: compactSoon, erased: erased},
		{commit: thirdRelease, name: "secure", partitions: 4, erased: erased, killed: true, secure: true},
		{commit: fourthRelease, name: "sharded", partitions: 4, flags: compactSoon, erased: erased},
		{commit: fourthRelease, name: "secure", partitions: 4, erased: erased, killed: true, secure: true},
		{commit: fifthRelease, name: "sharded", partitions: 4, flags: compactSoon, erased: erased},
		{commit: fifthRelease, name: "secure", partitions: 4, erased: erased, killed: true, secure: true},
		shardedSet,
		{commit: newestRelease, name: "secure", partitions: 4, erased: erased, killed: true, secure: true},
	}
)

func (s set) String() string { return s.commit + "-" + s.name }

// hasFeatures reports whether the set has TTLs, leases, counters, a watch position and backups.
func (s set) hasFeatures() bool { return s.commit != firstRelease }

// hasFullBackups reports whether the backups of the set have its TTLs and users.
func (s set) hasFullBackups() bool { return s.hasFeatures() && s.commit != secondRelease }

// hasStoreLease reports whether the set has a lease and a lock of the gRPC service Store.
func (s set) hasStoreLease() bool { return s.hasFullBackups() && !s.secure }

// hasKeyspaces reports whether the set and its backups have keyspaces of etcd's API.
func (s set) hasKeyspaces() bool { return s.hasFullBackups() && s.commit != thirdRelease }

// hasTenant reports whether the set and its backups have a keyspace with a quota and a retention
// time, and with users of its own if the set is secure. These need feature level 9.
func (s set) hasTenant() bool { return s.hasKeyspaces() && s.commit != fourthRelease }

// hasReplacement reports whether the set and its backups have a keyspace whose contents were
// replaced while it served, which needs feature level 10.
func (s set) hasReplacement() bool { return s.hasTenant() && s.commit != fifthRelease }

// entry is what a key has.
type entry struct {
	Value   string
	Version uint64
}

// unpack writes the data directory of node N to dir/nodeN and the other files of the set to dir,
// and returns what the keys must have.
func (s set) unpack(t *testing.T, dir string) map[string]entry {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", s.commit+".tar.zst"))
	require.NoError(t, err)
	defer f.Close()
	plain, err := zstd.NewReader(f)
	require.NoError(t, err)
	defer plain.Close()
	var keys map[string]entry
	extract(t, plain, dir, func(name string, content io.Reader) string {
		if name == s.name+".keys.json" {
			keys = readKeys(t, content)
		}
		switch inside, ours := strings.CutPrefix(name, s.name+"/"); {
		case !ours || inside == "":
			return ""
		case inside[0] >= '1' && inside[0] <= '9':
			return "node" + inside
		default:
			return inside
		}
	})
	require.NotEmpty(t, keys, "the set %s is not in the archive", s.name)
	return keys
}

// extract writes the files and directories of a tar archive below dir, each at the path that place
// gives it; what gets none is left out.
func extract(t *testing.T, from io.Reader, dir string, place func(name string, content io.Reader) string) {
	t.Helper()
	for archive := tar.NewReader(from); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		name := place(h.Name, archive)
		switch path := filepath.Join(dir, filepath.FromSlash(name)); {
		case name == "":
		case h.Typeflag == tar.TypeDir:
			require.NoError(t, os.MkdirAll(path, 0o700))
		case h.Typeflag == tar.TypeReg:
			require.NoError(t, writeFile(path, archive))
		}
	}
}

func writeFile(path string, from io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	return errors.Join(err, f.Close())
}

// text is a string in the JSON of `holdfast scan`: what is not UTF-8 is an object with base64.
type text string

func (x *text) UnmarshalJSON(data []byte) error {
	var bytes struct {
		Base64 []byte `json:"base64"`
	}
	if err := json.Unmarshal(data, &bytes); err == nil {
		*x = text(bytes.Base64)
		return nil
	}
	var plain string
	if err := json.Unmarshal(data, &plain); err != nil {
		return fmt.Errorf("neither a string nor an object with base64: %w", err)
	}
	*x = text(plain)
	return nil
}

func readKeys(t *testing.T, from io.Reader) map[string]entry {
	t.Helper()
	var list struct {
		Pairs []struct {
			Key, Value text
			Version    uint64
		}
	}
	require.NoError(t, json.NewDecoder(from).Decode(&list))
	keys := make(map[string]entry, len(list.Pairs))
	for _, p := range list.Pairs {
		keys[string(p.Key)] = entry{string(p.Value), p.Version}
	}
	return keys
}
