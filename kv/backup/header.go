package backup

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/auth/users"
)

// ID identifies a backup or a cluster. In text it is 16 hexadecimal digits.
type ID uint64

// String implements fmt.Stringer.
func (id ID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	*id = ID(n)
	return err
}

// Header describes a backup. It is stored as JSON in the file.
type Header struct {
	// ID is never 0. It is random, or what DerivedID returns.
	ID ID `json:"id"`
	// Parent is the backup that an incremental backup is based on, or 0 in a full backup.
	Parent ID `json:"parent,omitzero"`
	// Previous, in a full backup, is the cluster's preceding backup in the directory, or 0. A
	// restore does not need that backup.
	Previous ID `json:"previous,omitzero"`
	// Time is when the state was taken, by the clock of the machine that made the backup.
	Time time.Time `json:"time"`
	// Cluster is the cluster's id, 0 if it has none.
	Cluster     ID     `json:"cluster,omitzero"`
	ClusterName string `json:"cluster_name,omitempty"`
	// Partitions is 0 if the cluster is unsharded. Seed and KeyTags say how keys are distributed.
	Partitions uint32 `json:"partitions"`
	Seed       ID     `json:"seed"`
	KeyTags    bool   `json:"key_tags,omitempty"`
	// Parts are the states of the partitions, ascending. An unsharded cluster has the single
	// partition 0.
	Parts []Part `json:"parts"`
	// TTLs reports whether the backup records which keys expire. Users is nil if it does not record
	// the users. Both are missing in version 1 of the format, and if the nodes were too old.
	TTLs  bool   `json:"ttls,omitempty"`
	Users *Users `json:"users,omitempty"`
	// OmittedKeyspaces names the keyspaces that the cluster had, and the backup lacks.
	OmittedKeyspaces []string `json:"omitted_keyspaces,omitempty"`
	// PredatesKeyspaces is set when a backup is read whose format cannot have keyspaces.
	PredatesKeyspaces bool `json:"-"`
}

// These are entries of Header.Lacks. LacksKeyspace is followed by a name.
const (
	LacksPasswords = "passwords"
	LacksKeyspace  = "keyspace "
)

// Lacks names what the backup does not record.
func (h *Header) Lacks() (missing []string) {
	if !h.TTLs {
		missing = append(missing, "TTLs")
	}
	if h.Users == nil {
		missing = append(missing, "users")
	} else if len(h.Users.OmittedPasswords) > 0 {
		missing = append(missing, LacksPasswords)
	}
	if h.PredatesKeyspaces {
		missing = append(missing, "keyspaces")
	}
	for _, name := range h.OmittedKeyspaces {
		missing = append(missing, LacksKeyspace+name)
	}
	return missing
}

// substitutes reports whether a later backup records everything that an earlier one does.
func (h *Header) substitutes(earlier *Header) bool {
	missing := earlier.Lacks()
	for _, what := range h.Lacks() {
		impliedByUsers := what == LacksPasswords && earlier.Users == nil
		if !slices.Contains(missing, what) && !impliedByUsers {
			return false
		}
	}
	return true
}

// Users holds the users of a cluster. Every backup has all of them, also an incremental one.
type Users struct {
	// Encoded is an exported users.List.
	Encoded []byte `json:"list"`
	// OmittedPasswords names the users whose password hashes were withheld from the client that
	// made the backup.
	OmittedPasswords []string `json:"omitted_passwords,omitempty"`
}

// List returns the users, nil if u is nil. The list has been validated when its header was read.
func (u *Users) List() *users.List {
	if u == nil {
		return nil
	}
	list, _ := users.Decode(u.Encoded)
	return list
}

// checkBits is the number of low bits of a derived ID that tie it to its cluster.
const checkBits = 22

// DerivedID returns an ID that consists of the time in milliseconds and a hash of that time and the
// cluster. A restored cluster remembers only the ID of its backup. From a derived ID, TimeOf can
// determine where the data came from even after the backup has been deleted.
func (h *Header) DerivedID() ID { return derivedID(h.Cluster, uint64(max(h.Time.UnixMilli(), 1))) }

func derivedID(cluster ID, millis uint64) ID {
	data := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(cluster)), millis)
	return ID(millis<<checkBits | xxhash.Sum64(data)>>(64-checkBits))
}

// TimeOf returns the time of another backup, if its ID was derived from the same cluster.
func (h *Header) TimeOf(id ID) (at time.Time, sameCluster bool) {
	millis := uint64(id) >> checkBits
	return time.Unix(int64(millis/1000), int64(millis%1000)*int64(time.Millisecond)).UTC(), h.Cluster != 0 && derivedID(h.Cluster, millis) == id
}

// Part is the state of one partition.
type Part struct {
	Partition uint64 `json:"partition"`
	// Index is the log position of the state.
	Index uint64 `json:"index"`
	// Newest is at least every version in the state, and less than the version of every later
	// write.
	Newest uint64 `json:"newest"`
}

// Full reports whether this is a full backup, which depends on no other backup.
func (h *Header) Full() bool { return h.Parent == 0 }

// Newest returns an upper bound of the versions in the backup.
func (h *Header) Newest() uint64 {
	newest := uint64(0)
	for _, p := range h.Parts {
		newest = max(newest, p.Newest)
	}
	return newest
}

// Part returns the state of a partition, nil if there is none. It ignores KeyspaceBit.
func (h *Header) Part(partition uint64) *Part {
	i, found := slices.BinarySearchFunc(h.Parts, partition&^KeyspaceBit, func(p Part, n uint64) int { return cmp.Compare(p.Partition, n) })
	if !found {
		return nil
	}
	return &h.Parts[i]
}

func decodeHeader(data []byte) (*Header, error) {
	h := &Header{}
	if err := json.Unmarshal(data, h); err != nil {
		return nil, err
	}
	ascending := slices.IsSortedFunc(h.Parts, func(a, b Part) int { return cmp.Compare(a.Partition, b.Partition) })
	if h.ID == 0 || len(h.Parts) == 0 || !ascending {
		return nil, errors.New("invalid values")
	}
	if h.Users != nil {
		if _, err := users.Decode(h.Users.Encoded); err != nil {
			return nil, err
		}
	}
	return h, nil
}
