package auth

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// rules maps each method, field and value of the wire interface to the permissions that it requires
// (ACCESS-1).
var rules = buildRules(map[Permissions]string{
	None: `
		KV.Do KV.Stream
		RequestBatch.requests
		Request.id Request.kind Request.partition Request.session Request.seq Request.acked Request.ops
		Request.stale Request.follower Request.scan_prefix Request.scan_after Request.scan_limit Request.cluster_id
		Request.snapshot Request.scan_backward Request.scan_since Request.snapshot_end Request.scan_ttl Request.scan_keyspaces
		Request.watch_keys Request.watch_after Request.watch_wait_ms Request.watch_credit Request.ticket Request.user
		Request.timeout_ms Request.resent Request.snapshot_pause_ms
		Request.range RangeRead.from RangeRead.to RangeRead.partitions RangeRead.limit RangeRead.reverse
		RangeRead.keys_only RangeRead.count_only RangeRead.cut RangeRead.after RangeRead.indexes
		ListRequest.prefix ListRequest.from ListRequest.to ListRequest.limit ListRequest.reverse
		ListRequest.keys_only ListRequest.count_only
		Request.reservation Request.reservation_since Request.reservation_hold_ms Request.reservation_release Request.reservation_shared
		Op.kind Op.key Op.value Op.cond Op.delta Op.ttl_ms Op.expire_if
		REQUEST_UNSPECIFIED TABLE OP_UNSPECIFIED NONE
		Op.range_end Op.range_digests RangeDigest.partition RangeDigest.count RangeDigest.sum
		WatchRequest.keys WatchRequest.prefix WatchRequest.state WatchRequest.token
		PutRequest.key PutRequest.value GetRequest.key GetRequest.stale EraseRequest.key
		CompareAndSetRequest.key CompareAndSetRequest.expect_version CompareAndSetRequest.expect_value CompareAndSetRequest.value
		ChangeMembersRequest.add ChangeMembersRequest.remove ChangeMembersRequest.promote ChangeMembersRequest.demote
		ChangeMembersRequest.set_priority ChangeMembersRequest.partition
		AddMember.node AddMember.address AddMember.as_learner AddMember.priority AddMember.store
		RemoveMember.node PromoteMember.node DemoteMember.node SetPriority.node SetPriority.priority
		TransferLeaderRequest.to_node TransferLeaderRequest.partition DigestRequest.partition
		ManageNodeRequest.node ManageNodeRequest.action ManageNodeRequest.force ManageNodeRequest.weight ManageNodeRequest.zone
		NODE_ACTION_UNSPECIFIED DRAIN UNDRAIN RETIRE SET_WEIGHT SET_ZONE
		SetReplicasRequest.replicas SetReplicasRequest.force SetReplicasRequest.table_version
		UpgradeRequest.level StatusRequest.usage StatusRequest.keyspaces
		AccessRequest.action AccessRequest.role AccessRequest.names AccessRequest.prefixes AccessRequest.read AccessRequest.write AccessRequest.hash
		ACCESS_LIST ACCESS_GRANT ACCESS_ADD_TOKEN ACCESS_REPLACE_TOKENS ACCESS_SET_PASSWORD ACCESS_REVOKE
		AccessRequest.list ACCESS_EXPORT ACCESS_RESTORE ACCESS_REQUIRE_USERS ACCESS_ACCEPT_CERTIFICATES ACCESS_IMPORT`,
	Read: `
		KV.Get KV.Watch READ SCAN SNAPSHOT_TAKE SNAPSHOT_CONFIRM SNAPSHOT_SCAN WATCH
		KV.List RANGE RANGE_NEXT RANGE_CHECK
		Request.lock_query LockQuery.key LockQuery.limit
		Op.lease Op.cond_version Op.cond_value ABSENT VERSION_IS VALUE_IS
		PutRequest.if_absent`,
	Write: `
		KV.Put KV.Erase WRITE TXN OPEN_SESSION CLOSE_SESSION KEEP_ALIVE`,
	Data: `KV.CompareAndSet RAISE_VERSIONS Request.version_floor`,
	View: `Cluster.Status Cluster.Placement Cluster.Recent`,
	Operate: `
		Cluster.ChangeMembers Cluster.TransferLeader Cluster.ManageNode Cluster.SetReplicas Cluster.Upgrade Cluster.Access
		Cluster.Scrub Cluster.Digest
		RESTORE_BEGIN RESTORE_PUT RESTORE_END Request.restore Request.restore_base Op.version Op.restored_lease
		LIST_LEASES Request.lease_after KEYSPACE_WRITE KEYSPACE_READ KEYSPACE_WAIT RESTORE_KEYSPACE`,
	Peer: `
		Peer.Connect PeerFrame.hello PeerFrame.payloads
		Hello.protocol Hello.cluster Hello.from Hello.to Hello.refused Hello.address Hello.store Hello.channel Hello.founders_hash
		Hello.run Hello.past_runs Hello.peer_run Hello.peer_connected Hello.founding Hello.durable
		Run.history Run.number Run.id Run.durable Run.store Founding.partitions Founding.replicas`,
})

const storeService = "holdfast.store.v1.Store."

// storeRules has the permissions that the methods of the Store service require. Their fields need
// no rules, because package service authorizes the operations that each call executes.
var storeRules = map[string]Permissions{
	"Get": Read, "GetTTL": Read, "List": Read, "Watch": Read, "GetLock": Read,
	"Put": Write, "Delete": Write,
	"Increment": Data, "SetTTL": Data, "Txn": Data, "DeleteRange": Data,
	"GrantLease": Data, "KeepAlive": Data, "GetLease": Data, "RevokeLease": Data, "Lock": Data, "Unlock": Data,
}

// buildRules indexes the lists by name, and adds the kinds of operations.
func buildRules(lists map[Permissions]string) map[protoreflect.FullName]Permissions {
	all := map[protoreflect.FullName]Permissions{}
	for required, names := range lists {
		for _, name := range strings.Fields(names) {
			all[protoreflect.FullName("holdfast.v1."+name)] = required
		}
	}
	wireKinds := kvpb.OpKind(0).Descriptor().Values()
	for i := range wireKinds.Len() {
		wire := wireKinds.Get(i)
		if kind, _ := kvop.KindOf(kvpb.OpKind(wire.Number())); kind.Valid() {
			all[wire.FullName()] = ForOperation(kind)
		}
	}
	return all
}
