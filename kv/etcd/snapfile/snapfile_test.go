package snapfile

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// recorded returns a snapshot that testdata/record.sh has saved from a real etcd.
func recorded(t testing.TB, version string) []byte {
	packed, err := os.ReadFile("testdata/etcd-" + version + ".db.gz")
	require.NoError(t, err)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	content, err := io.ReadAll(r)
	require.NoError(t, err)
	return content
}

func withoutChecksum(content []byte) []byte { return bytes.Clone(content[:len(content)-sha256.Size]) }

func openContent(t testing.TB, content []byte) (*File, error) {
	file, err := Scratch{}.Copy(bytes.NewReader(content), nil)
	require.NoError(t, err)
	return Open(t.Context(), file, nil)
}

func recordsOf(t testing.TB, f *File) (all []*etcdpb.Record, err error) {
	err = f.Records(t.Context(), "", func(r *etcdpb.Record) error {
		all = append(all, r)
		return nil
	})
	return all, err
}

func readContent(t testing.TB, content []byte) ([]*etcdpb.Record, error) {
	f, err := openContent(t, content)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return recordsOf(t, f)
}

// edited returns a recorded database after a change.
func edited(t *testing.T, change func(*bolt.Tx) error) []byte {
	path := filepath.Join(t.TempDir(), "db")
	require.NoError(t, os.WriteFile(path, withoutChecksum(recorded(t, "3.7.4")), 0o600))
	db, err := bolt.Open(path, 0, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	require.NoError(t, db.Update(change))
	require.NoError(t, db.Close())
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return content
}

func withRecord(t *testing.T, bucket string, key, value []byte) []byte {
	return edited(t, func(tx *bolt.Tx) error { return tx.Bucket([]byte(bucket)).Put(key, value) })
}

// SNAPFILE-1, however many passes the index takes.
func TestFilesOfAllVersionsHaveWhatEtcdServed(t *testing.T) {
	for _, version := range []string{"3.4.16", "3.5.36", "3.6.17", "3.7.4"} {
		text, err := os.ReadFile("testdata/etcd-" + version + ".json")
		require.NoError(t, err)
		served := &etcdpb.RangeResponse{}
		require.NoError(t, protojson.Unmarshal(text, served))
		key := map[string]*etcdpb.Record{}
		for _, kv := range served.Kvs {
			key[string(kv.Key)] = &etcdpb.Record{Kv: kv}
		}
		require.Len(t, key, 6)
		revision := served.Header.Revision
		want := []*etcdpb.Record{
			{Revision: revision},
			{Lease: &etcdpb.LeaseGrantRequest{ID: key["leased"].Kv.Lease, TTL: 3600}},
			key["changed"], key["large"], key["recreated"], key["leased"],
			key["z"],
			{Deleted: &etcdpb.KeyValue{Key: []byte("last"), ModRevision: revision}},
			key["a"],
		}
		require.True(t, IsSnapshot(recorded(t, version)))
		f, err := openContent(t, recorded(t, version))
		require.NoError(t, err)
		defer f.Close()
		for _, perPass := range []int64{keysPerPass, 5, 1} {
			require.NoError(t, f.buildIndex(t.Context(), perPass))
			got, err := recordsOf(t, f)
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(want), fmt.Sprint(got), version)
		}
	}
}

func TestRevisionMayBeAboveAllKeys(t *testing.T) {
	at := position{revision: 1000}.encode()
	for _, content := range [][]byte{
		withRecord(t, keyBucket, at, nil), // as after --bump-revision
		withRecord(t, metaBucket, []byte("scheduledCompactRev"), at),
		withRecord(t, metaBucket, []byte("finishedCompactRev"), at),
	} {
		records, err := readContent(t, content)
		require.NoError(t, err)
		require.EqualValues(t, 1000, records[0].Revision)
		require.Len(t, records, 8)
	}
}

// SNAPFILE-2.
func TestBadFilesAreRejected(t *testing.T) {
	good := recorded(t, "3.7.4")
	rejected := func(content []byte) error {
		_, err := readContent(t, content)
		return err
	}
	for at := 0; at < len(good)-sha256.Size; at += 512 {
		for _, end := range []int{at, at + 7, at + sha256.Size} {
			require.ErrorIs(t, rejected(good[:end]), ErrDamaged, "cut at %d", end)
		}
		flipped := bytes.Clone(good)
		flipped[at+100] ^= 1
		require.ErrorContains(t, rejected(flipped), "checksum does not match")
	}
	require.ErrorIs(t, rejected(edited(t, func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte(keyBucket)) })), ErrForeign)
	require.ErrorContains(t, rejected(withRecord(t, metaBucket, []byte("storageVersion"), []byte("3.10.0"))), `etcd "3.10.0"`)
	require.ErrorIs(t, rejected(withRecord(t, keyBucket, []byte("name"), nil)), ErrDamaged)
	require.ErrorIs(t, rejected(withRecord(t, keyBucket, position{revision: 99}.encode(), []byte("\n\x01k"))), ErrDamaged)
	require.ErrorIs(t, rejected(withRecord(t, leaseBucket, []byte("12345678"), nil)), ErrDamaged)

	f, err := openContent(t, good)
	require.NoError(t, err)
	defer f.Close()
	root := int(f.tx.Bucket([]byte(keyBucket)).Root())
	cyclic := withoutChecksum(good)
	binary.NativeEndian.PutUint64(cyclic[root*f.db.Info().PageSize+pageHeaderSize+8:], uint64(root))
	require.ErrorContains(t, rejected(cyclic), fmt.Sprintf("a reference to page %d is invalid", root))
}

func TestDatabaseOfARunningEtcdIsRejected(t *testing.T) {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, nil)
	require.NoError(t, err)
	defer db.Close()
	file, err := os.Open(db.Path())
	require.NoError(t, err)
	_, err = Open(t.Context(), file, nil)
	require.ErrorIs(t, err, ErrInUse)
}

// SNAPFILE-2: without a checksum, any damage must end in an error or in well-formed records.
func FuzzDamagedDatabase(f *testing.F) {
	good := withoutChecksum(recorded(f, "3.7.4"))
	const pageSize = 4096
	for page := range len(good) / pageSize {
		f.Add(uint8(page), uint16(8), []byte{1})
		f.Add(uint8(page), uint16(24), []byte{0xff, 0xff, 0xff})
	}
	f.Fuzz(func(t *testing.T, page uint8, offset uint16, damage []byte) {
		content := bytes.Clone(good)
		copy(content[(int(page)*pageSize+int(offset))%len(content):], damage)
		records, _ := readContent(t, content)
		for _, r := range records {
			require.LessOrEqual(t, r.Kv.GetModRevision(), records[0].Revision)
		}
	})
}

func sourceOf(records []*etcdpb.Record) Source {
	return func(add func(*etcdpb.Record) error) error {
		for _, r := range records {
			if err := add(r); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestBuiltFilesAreReadAsTheyWere(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		revision := 2 + random.Int64N(1000)
		records := []*etcdpb.Record{{Revision: revision}}
		for id := range random.Int64N(3) {
			records = append(records, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: id + 1, TTL: 60 + id}})
		}
		size := 0
		for i := range seed * seed * 2 {
			value := strings.Repeat("v", random.IntN(1<<random.IntN(17)))
			size += len(value)
			kv := &etcdpb.KeyValue{Key: fmt.Append(nil, i), Value: []byte(value), CreateRevision: 2, ModRevision: 2 + random.Int64N(revision-1), Version: 3}
			records = append(records, &etcdpb.Record{Kv: kv})
		}
		dir := t.TempDir()
		s, err := build(t.Context(), &sorter{scratch: Scratch{Dir: dir}, runBytes: 1 << (10 + random.IntN(12))}, sourceOf(records), nil)
		require.NoError(t, err)
		var content bytes.Buffer
		require.NoError(t, s.Send(t.Context(), &content))
		names, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Empty(t, names, "SNAPFILE-4")
		s.Close()
		require.Less(t, content.Len(), 128<<10+size*5/4)

		f, err := openContent(t, content.Bytes())
		require.NoError(t, err)
		require.True(t, f.HasChecksum)
		got, err := recordsOf(t, f)
		require.NoError(t, err)
		slices.SortStableFunc(records, func(a, b *etcdpb.Record) int { return cmp.Compare(a.Kv.GetModRevision(), b.Kv.GetModRevision()) })
		require.True(t, slices.EqualFunc(records, got, func(a, b *etcdpb.Record) bool { return proto.Equal(a, b) }), "seed %d", seed)
		last, _ := f.tx.Bucket([]byte(keyBucket)).Cursor().Last()
		require.EqualValues(t, revision, binary.BigEndian.Uint64(last), "etcdutl takes the revision from the last record")
		require.Equal(t, position{revision: revision}.encode(), f.tx.Bucket([]byte(metaBucket)).Get([]byte("finishedCompactRev")))
		f.Close()
	}
}

// SNAPFILE-4, for a disk that fills up at each step in turn.
func TestTemporaryFilesLeaveTheReserve(t *testing.T) {
	var records []*etcdpb.Record
	for i := range int64(5) {
		records = append(records, &etcdpb.Record{Kv: &etcdpb.KeyValue{Key: fmt.Append(nil, i), Value: make([]byte, 1<<20), ModRevision: 9 - i}})
	}
	fullAfter := func(checks int) Scratch {
		return Scratch{Reserve: 1 << 30, Free: func() (uint64, error) {
			checks--
			if checks < 0 {
				return 1 << 30, nil
			}
			return 2 << 30, nil
		}}
	}
	// The disk is measured for each of three runs.
	for checks := range 3 {
		_, err := build(t.Context(), &sorter{scratch: fullAfter(checks), runBytes: 2 << 20}, sourceOf(records), nil)
		require.ErrorIs(t, err, ErrNoSpace, checks)
	}
	s, err := Build(t.Context(), fullAfter(0), sourceOf(records), nil)
	require.NoError(t, err, "a single run needs no file")
	s.Close()
	_, err = fullAfter(2).Copy(bytes.NewReader(make([]byte, 3<<20)), nil)
	require.ErrorIs(t, err, ErrNoSpace)
}
