package dialogs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

// This file checks what a calm cluster tells its operators: the responses of Status and Placement
// must be complete, agree with each other, and describe the data that the models have.

// Each field of those responses must be set wherever its message occurs, except for these. A name
// without a dot stands for all fields of a message.
var (
	// troubleFields must not be set.
	troubleFields = strings.Fields(`
		NodeStatus.failure NodeStatus.health NodeStatus.health_reason NodeStatus.refused NodeStatus.problems
		GroupStatus.joint GroupStatus.removed GroupStatus.health GroupStatus.health_reason GroupStatus.restoring
		GroupStatus.snapshots GroupStatus.stuck GroupStatus.transferring_to GroupMember.promote GroupMember.also_outgoing GroupMember.then_learner
		PeerProgress.needs_snapshot KeyspaceUsage.loading EtcdPort.refusal ScrubStatus.damage ScrubStatus.error
		PlacementResponse.left_ms PlacedNode.dead PlacedNode.forced PlacedNode.obstacle PlacedNode.probation_ms
		PlacedGroup.copies PlacedGroup.behind PlacedGroup.bytes_done PlacedGroup.bytes_total`)
	// optionalFields depend on the settings, on the data, or on the role of a node.
	optionalFields = strings.Fields(`
		NodeStatus.sharded NodeStatus.table_version NodeStatus.groups NodeStatus.group_count NodeStatus.scrub Security ScrubStatus KeyCount KeyspaceList.all
		KeyspaceUsage DiskUsage EtcdPort.confirmed EtcdPort.certificate_expires
		GroupStatus.group GroupStatus.sessions GroupStatus.peers GroupStatus.config_index GroupStatus.snap_index GroupStatus.log_bytes
		GroupStatus.lease GroupStatus.generation GroupStatus.restore_id GroupStatus.key_count GroupStatus.keyspaces GroupStatus.digest
		GroupMember.address GroupMember.generation GroupMember.priority GroupMember.store PeerProgress.inflight PeerProgress.since_heard_ms PeerProgress.caught_up
		PlacementResponse.message PlacementResponse.leader_node PlacementResponse.leader_address
		PlacedNode.zone PlacedNode.silent_ms PlacedNode.wanted PlacedNode.held PlacedNode.led
		PlacedGroup.metadata PlacedGroup.phase`)
)

// auditStatus waits until the nodes describe the cluster correctly. Their reports may lag a little.
func (s *site) auditStatus(ctx context.Context) {
	s.session.Await(ctx, func() error {
		var v statusView
		for _, conn := range s.operator.keys.Conns {
			cluster := kvpb.NewClusterClient(conn)
			st, err := cluster.Status(ctx, &kvpb.StatusRequest{Usage: true, Keyspaces: true})
			if err != nil {
				return err
			}
			v.statuses = append(v.statuses, st)
			if placed, _ := cluster.Placement(ctx, &kvpb.PlacementRequest{}); placed.GetDriver() { // An unsharded cluster has none.
				v.placement = placed
			}
		}
		for _, n := range s.Nodes {
			v.checkNode(n)
		}
		v.checkGroups()
		v.checkPlacement(s.Plan.Sharded())
		keys, err := s.Keys.KeyCount(ctx)
		if err != nil {
			return err
		}
		v.checkUsage(s, keys)
		if len(v.problems) > 0 {
			return errors.New(strings.Join(slices.Compact(slices.Sorted(slices.Values(v.problems))), "; "))
		}
		return nil
	})
	s.session.Count("statuses compared with the models", 1)
}

// statusView is what all nodes have said at about the same time.
type statusView struct {
	statuses  []*kvpb.NodeStatus
	placement *kvpb.PlacementResponse
	// leaders has the status of each group at its leader, and holders the nodes that have a replica.
	leaders  map[uint64]*kvpb.GroupStatus
	holders  map[uint64][]uint64
	problems []string
}

// expect records a problem unless the two lists print the same.
func (v *statusView) expect(what string, got, want []any) {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		v.problems = append(v.problems, fmt.Sprintf("%s: got %v in place of %v", what, got, want))
	}
}

func (v *statusView) checkFields(response proto.Message) {
	fields.Visit(response, func(name string, set bool) {
		name = strings.TrimPrefix(name, "holdfast.v1.")
		message, _, _ := strings.Cut(name, ".")
		isTrouble := slices.Contains(troubleFields, name)
		if isTrouble || !slices.Contains(optionalFields, name) && !slices.Contains(optionalFields, message) {
			v.expect("whether "+name+" is set", []any{set}, []any{!isTrouble})
		}
	})
}

func (v *statusView) checkNode(n *inprocess.Node) {
	st := v.statuses[n.Number-1]
	first := v.statuses[0]
	isSecure := n.Cluster.PKI != nil
	v.checkFields(st)
	v.expect(fmt.Sprint("the identity of ", n),
		[]any{st.Node, st.ClusterName, st.Cluster, st.ClusterId, st.Sharded, st.TableVersion, st.Level, st.MaxLevel},
		[]any{n.Number, n.Cluster.Name, first.Cluster, first.ClusterId, n.Cluster.Plan.Sharded(), first.TableVersion, feature.MaxLevel, feature.MaxLevel})
	v.expect(fmt.Sprint("the security of ", n), []any{st.Security.GetTls(), st.Security.GetCertificateExpires() != 0}, []any{isSecure, isSecure})
	var members, wantMembers, keyspaces []any
	for i, m := range st.Members {
		members = append(members, m.Node, m.PeerAddress, m.ClientAddress)
		if i < len(n.Cluster.Nodes) {
			other := n.Cluster.Nodes[i]
			wantMembers = append(wantMembers, other.Number, other.Address(), other.Address())
		}
	}
	v.expect(fmt.Sprint("the members at ", n), append(members, len(st.Members)), append(wantMembers, len(n.Cluster.Nodes)))
	for _, name := range dialogKeyspaces {
		isPort := func(p *kvpb.EtcdPort) bool {
			return p.Keyspace == name && strings.HasSuffix(p.Url, n.KeyspaceAddress(name))
		}
		keyspaces = append(keyspaces, slices.ContainsFunc(st.EtcdPorts, isPort))
	}
	v.expect(fmt.Sprint("whether ", n, " lists its ports in ", st.EtcdPorts), keyspaces, slices.Repeat([]any{true}, len(dialogKeyspaces)))
}

// checkGroups requires that each group has a leader, and that all its replicas agree with that one.
func (v *statusView) checkGroups() {
	v.leaders = map[uint64]*kvpb.GroupStatus{}
	v.holders = map[uint64][]uint64{}
	for _, st := range v.statuses {
		for _, g := range st.Groups {
			v.holders[g.Group] = append(v.holders[g.Group], st.Node)
			if g.LeaderNode == st.Node {
				v.leaders[g.Group] = g
			}
		}
	}
	for _, st := range v.statuses {
		for _, g := range st.Groups {
			leader := v.leaders[g.Group]
			what := fmt.Sprintf("group %d at node %d", g.Group, st.Node)
			v.expect("the term, leader, role, voters and members of "+what,
				[]any{g.Term, g.LeaderNode, g.Role == "leader", g.Voters, g.Configuration},
				[]any{leader.GetTerm(), leader.GetLeaderNode(), g == leader, v.holders[g.Group], leader.GetConfiguration()})
			isOrdered := slices.IsSorted([]uint64{g.SnapIndex, g.Applied, g.Commit, g.Last}) && g.Durable <= g.Last && g.First == g.SnapIndex+1
			v.expect(fmt.Sprintf("whether the indexes of %s are in order in {%v}", what, g), []any{isOrdered}, []any{true})
			if g.Applied == leader.GetApplied() {
				v.expect("the hash and the sessions of "+what, []any{g.Hash, g.Sessions}, []any{leader.Hash, leader.Sessions})
			}
		}
	}
}

func (v *statusView) checkPlacement(isSharded bool) {
	v.expect("whether a node drives the placement", []any{v.placement != nil}, []any{isSharded})
	if v.placement == nil {
		return
	}
	v.checkFields(v.placement)
	held := map[uint64]int{}
	led := map[uint64]int{}
	for _, g := range v.placement.Groups {
		holders := v.holders[g.Group]
		v.expect(fmt.Sprint("the targets, replicas and leader of group ", g.Group),
			[]any{slices.Sorted(slices.Values(g.Wanted)), slices.Sorted(slices.Values(g.Holds)), g.Leader},
			[]any{holders, holders, v.leaders[g.Group].GetLeaderNode()})
		if !g.Metadata {
			led[g.Leader]++
			for _, node := range holders {
				held[node]++
			}
		}
	}
	v.expect("the numbers of groups and nodes, and the version of the table",
		[]any{len(v.placement.Groups), v.placement.Partitions + 1, len(v.placement.Nodes), v.placement.TableVersion},
		[]any{len(v.holders), len(v.holders), len(v.statuses), v.statuses[0].TableVersion})
	for i, n := range v.placement.Nodes[:min(len(v.statuses), len(v.placement.Nodes))] {
		v.expect(fmt.Sprint("the placement of node ", n.Node),
			[]any{n.State, n.Store, n.Wanted, n.Held, n.Led}, []any{"up", v.statuses[i].Store, held[n.Node], held[n.Node], led[n.Node]})
	}
}

// checkUsage compares the leaders' counts with the models.
func (v *statusView) checkUsage(s *site, want *kvpb.KeyCount) {
	var total kvpb.KeyCount
	usage := map[string]*kvpb.KeyspaceUsage{}
	for _, group := range slices.Sorted(maps.Keys(v.leaders)) {
		g := v.leaders[group]
		total.Keys += g.KeyCount.GetKeys()
		total.Expiring += g.KeyCount.GetExpiring()
		total.Bytes += g.KeyCount.GetBytes()
		for _, k := range g.Keyspaces.GetAll() {
			usage[k.Name] = k
		}
	}
	v.expect("the numbers of keys, of keys that expire, and of their bytes", []any{total.Keys, total.Expiring, total.Bytes}, []any{want.Keys, want.Expiring, want.Bytes})
	for _, name := range dialogKeyspaces {
		k := s.Keyspaces[name]
		got := usage[name]
		var keys, bytes int
		for _, r := range k.Model.Records(k.Model.Revision()) {
			if r.Kv != nil {
				keys++
				bytes += len(r.Kv.Key) + len(r.Kv.Value)
			}
		}
		if got != nil || keys > 0 { // A keyspace that was dropped has no record.
			v.expect("the revision, keys, bytes, leases, quota and retention of keyspace "+name,
				[]any{got.GetRevision(), got.GetKeys(), got.GetBytes(), got.GetLeases(), got.GetQuota(), got.GetRetentionMs()},
				[]any{k.Model.Revision(), keys, bytes, len(k.Model.Leases()), k.Quota, k.RetentionMs})
		}
	}
}
