package feature

const (
	// LevelFirst is the level of the releases that predate feature levels.
	LevelFirst = 1
	// LevelClusterID gives a group the ID of its cluster, and session IDs that no other cluster
	// uses.
	LevelClusterID = 2
	// LevelRestore lets an empty group restore keys, with their versions, from a backup.
	LevelRestore = 3
	// LevelLeases adds counters, key leases and TTLs.
	LevelLeases = 4
	// LevelTxn adds transactions that span partitions.
	LevelTxn = 5
	// LevelExpiry adds operations that read, preserve or change the TTL of a key, lets a
	// participant of a transaction put a key with a TTL, and lets the metadata group store a list
	// of users.
	LevelExpiry = 6
	// LevelBounds bounds the size of saved results and of prepared transactions, gives each user a
	// quota of leases, lets a restore write TTLs, allows further restores and raises of the version
	// base, makes the condition of a lease operation wait for key locks, adds range checks, and
	// allows keys a TTL of more than 10 years. It also lets a command have further gets.
	LevelBounds = 7
	// LevelDeletion deletes a range of keys atomically, lets a transaction have more writes, and
	// deletes all keys of a lease at the moment at which it ends.
	LevelDeletion = 8
	// LevelKeyspaces adds the keyspaces of etcd's API. It is the same level as LevelDeletion.
	LevelKeyspaces = 8
	// LevelQuotas gives a keyspace a quota and a retention time for its history. It also keeps
	// deleted keys apart from the others, and lets a watch start right after a drop.
	LevelQuotas = 9
	// LevelReplacement lets a keyspace keep its contents until those that replace them are complete.
	LevelReplacement = 10
	// LevelPermissions makes nodes confirm their list of users, and lets a keyspace check the keys of
	// a lease against a client's grants. It is the same level as LevelReplacement.
	LevelPermissions = 10
	// MaxLevel is the highest level that this program supports.
	MaxLevel = LevelReplacement
)
