package snapfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
)

// Goal: bbolt accepts the files, and can change them as etcd does. Method: one record for each
// leaf, and as many as fill the branches, or leave a few over.
func TestBoltCanChangeWrittenFiles(t *testing.T) {
	const n = branchChildren
	for _, leaves := range []int{0, 1, 2, n, n + 1, n + 2, n + 3, 2*n + 1, n*(n+1) + 1, n*(n+1) + 2} {
		value := make([]byte, pageSize-100)
		s, err := New(t.Context(), Contents{Revision: int64(leaves), Close: func() {}, Entries: func(_ bool, visit func(Entry) error) error {
			for i := range int64(leaves) {
				require.NoError(t, visit(Entry{Revision: i + 1, Size: len(value), Value: value}))
			}
			return nil
		}}, nil)
		require.NoError(t, err)
		var content bytes.Buffer
		require.NoError(t, s.Send(t.Context(), &content))
		path := filepath.Join(t.TempDir(), "db")
		require.NoError(t, os.WriteFile(path, content.Bytes()[:s.Size], 0o600))

		db, err := bolt.Open(path, 0, &bolt.Options{NoSync: true})
		require.NoError(t, err)
		check := func(keys int) {
			require.NoError(t, db.View(func(tx *bolt.Tx) error {
				require.Equal(t, keys, tx.Bucket([]byte(keyBucket)).Stats().KeyN)
				return <-tx.Check()
			}), "%d leaves", leaves)
		}
		check(leaves)
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			keys := tx.Bucket([]byte(keyBucket))
			require.NoError(t, keys.Delete(position{revision: int64(leaves)}.encode()))
			return tx.Bucket([]byte("members")).Put([]byte("1"), []byte("new"))
		}))
		check(max(leaves-1, 0))
		require.NoError(t, db.Close())
	}
}
