package front

import (
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// scope says where a request can be served.
type scope uint8

const (
	// onePartition requests are routed to the node's replica of their partition.
	onePartition scope = iota
	// thisNode requests need no replica.
	thisNode
	// anyCluster requests need no replica, and are even served to clients of another cluster.
	anyCluster
)

// requestKind is one row of the table of request kinds.
type requestKind struct {
	scope scope
	// spansPartitions allows keys that are not in the request's partition.
	spansPartitions bool
	// validate returns why a request is invalid. It is nil if there is nothing to check up front.
	validate func(*kvpb.Request, *machine.Limits) error
	// handle executes a valid request, and ensures that it gets a response.
	handle func(*Front, *request)
	// command converts a valid write into the command to propose, apart from its time. It is nil
	// for kinds that do not write.
	command func(*kvpb.Request) machine.Command
	// requires returns the feature level that a valid write needs. It is nil if any level will do.
	requires func(*kvpb.Request) requirement
}

var requestKinds = [...]requestKind{
	kvpb.RequestKind_TABLE: {scope: anyCluster, handle: (*Front).routingTable},

	kvpb.RequestKind_READ:        {validate: checkRead, handle: (*Front).read},
	kvpb.RequestKind_SCAN:        {validate: checkScan, handle: (*Front).read},
	kvpb.RequestKind_LIST_LEASES: {handle: (*Front).listLeases},
	kvpb.RequestKind_WATCH:       {validate: checkWatch, handle: (*Front).watch},

	kvpb.RequestKind_RANGE:       {validate: checkRange, handle: (*Front).readRange},
	kvpb.RequestKind_RANGE_NEXT:  {scope: thisNode, validate: checkRange, handle: (*Front).readNextPage},
	kvpb.RequestKind_RANGE_CHECK: {validate: checkRange, handle: (*Front).checkRangeUnchanged},

	kvpb.RequestKind_WRITE: {validate: checkWrite, handle: (*Front).write, command: applyCommand, requires: opsRequire},
	kvpb.RequestKind_TXN: {
		spansPartitions: true,
		validate:        checkTxn, handle: (*Front).transact, command: applyCommand, requires: opsRequire,
	},

	kvpb.RequestKind_KEYSPACE_READ:    {validate: checkKeyspace, handle: (*Front).readKeyspace},
	kvpb.RequestKind_KEYSPACE_WAIT:    {validate: checkKeyspace, handle: (*Front).awaitKeyspace},
	kvpb.RequestKind_KEYSPACE_WRITE:   {validate: checkKeyspace, handle: (*Front).write, command: keyspaceCommand, requires: keyspaceRequires},
	kvpb.RequestKind_RESTORE_KEYSPACE: {validate: checkKeyspace, handle: (*Front).write, command: restoreKeyspaceCommand, requires: keyspaceRequires},

	kvpb.RequestKind_OPEN_SESSION:  {handle: (*Front).write, command: sessionCommand(machine.CmdOpenSession)},
	kvpb.RequestKind_CLOSE_SESSION: {validate: checkSession, handle: (*Front).write, command: sessionCommand(machine.CmdCloseSession)},
	kvpb.RequestKind_KEEP_ALIVE:    {validate: checkSession, handle: (*Front).write, command: sessionCommand(machine.CmdKeepAlive)},

	kvpb.RequestKind_SNAPSHOT_TAKE:    {validate: checkSnapshotID, handle: (*Front).takeSnapshot},
	kvpb.RequestKind_SNAPSHOT_CONFIRM: {validate: checkSnapshotID, handle: (*Front).confirmSnapshot},
	kvpb.RequestKind_SNAPSHOT_SCAN:    {scope: thisNode, handle: (*Front).scanSnapshot},

	kvpb.RequestKind_RESTORE_BEGIN:  {validate: checkRestore, handle: (*Front).write, command: beginRestoreCommand, requires: restoreRequires},
	kvpb.RequestKind_RESTORE_PUT:    {validate: checkRestorePut, handle: (*Front).write, command: restorePutCommand, requires: restorePutRequires},
	kvpb.RequestKind_RESTORE_END:    {validate: checkRestore, handle: (*Front).write, command: endRestoreCommand, requires: restoreRequires},
	kvpb.RequestKind_RAISE_VERSIONS: {validate: checkVersionLimits, handle: (*Front).write, command: raiseVersionsCommand, requires: raiseVersionsRequires},
}

// unknownKind is the row for all kinds that the table does not have. No request of it is valid.
var unknownKind = requestKind{validate: rejectKind}

func kindOf(kind kvpb.RequestKind) *requestKind {
	if uint(kind) >= uint(len(requestKinds)) || requestKinds[kind].handle == nil {
		return &unknownKind
	}
	return &requestKinds[kind]
}
