package dialogs

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/clidialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// unnoticeableLimits are the limits that no client may notice, however small they are.
var unnoticeableLimits = []limit.Name{
	limit.SavedBytes, limit.Sweep, limit.LockQueues, limit.LockQueueBytes, limit.JournalBytes, limit.KeyCountBytes,
	limit.InflightBytes, limit.ReadJobBytes, limit.ApplyBatchEntries, limit.ApplyBatchBytes, limit.HashEvery,
	limit.WatchHistoryEntries, limit.WatchHistoryBytes, limit.WatchReadBytes, limit.DiskWatches, limit.WatchCredit,
	limit.TxnForget, limit.PagePairs, limit.PageBytes, limit.RecordPageBytes,
	limit.LaneOperations, limit.LaneResultBytes, limit.BulkAppendBytes, limit.LogSectionBytes,
}

// calmVariant returns the variant of a seed without the settings that make calls fail.
func calmVariant(seed uint64) inprocess.Variant {
	v := inprocess.DrawVariant(seed)
	s := netsim.NewStream(seed, "inprocess/calm variant")
	v.TLS = s.IntN(2) == 0
	v.Tuning.Etcd.SnapshotChunk = plan.Pick(s, 0, 5000, 32<<10)
	v.ShortRedisTimeout = false
	v.Tuning.MaxHeld = 0
	v.Tuning.Etcd.Memory = 0
	v.Tuning.PeerQueues = server.Tuning{}.PeerQueues
	// A node rejects reads while their connection has more than this to deliver, and a single value
	// on its way to a watch exceeds the sizes that are drawn.
	v.Tuning.MaxBuffered = 0
	return v
}

// drawCalmPlan returns a plan without workloads and faults. In most, some nodes lack some
// partitions.
func drawCalmPlan(s *rand.Rand, seed uint64, hasUsers bool, sizes ...int) *plan.Plan {
	p := &plan.Plan{Version: plan.Version, Seed: seed, Nodes: plan.Pick(s, sizes...), Clients: 1, Settings: plan.ServerSettings()}
	p.Disk.FsyncBase = 100 * time.Microsecond
	p.Disk.FsyncJitter = plan.Pick(s, 0, time.Millisecond, 4*time.Millisecond)
	p.Settings.CompactBytes = plan.Pick(s, p.Settings.CompactBytes/16, p.Settings.CompactBytes)
	if partitions := plan.Pick(s, 0, 1, 2, 3, 5); partitions > 0 || hasUsers {
		p.Sharding = &plan.Sharding{
			Partitions: max(partitions, 1), Replicas: plan.Pick(s, 1, p.Nodes), KeyTags: s.IntN(2) == 0, ApplyLanes: 1 + s.IntN(2),
			ReportEvery: 500 * time.Millisecond, DeadAfter: time.Hour, MaxMoves: 1, QuiesceAfter: plan.Pick(s, 0, time.Second),
		}
	}
	for _, name := range unnoticeableLimits {
		if s.IntN(3) == 0 {
			p.Limits = p.Limits.WithDrawn(s, name)
		}
	}
	return p
}

// conversation is the state of a run of the dialogs.
type conversation struct {
	*inprocess.Run
	session *dialog.Session
	// script draws the episodes. Unlike the draws of the session, these depend on the seed alone.
	script   *rand.Rand
	commands *clidialog.Dialog
	// primary has the data. standby is nil until a backup has been restored into it.
	primary, standby *site
	restored         *clidialog.Standby
	measuresDisks    bool
}

var (
	calm          = &dialog.Condition{Name: "all is well"}
	afterRestore  = &dialog.Condition{Name: "the cluster has been restored"}
	lowDisks      = &dialog.Condition{Name: "the disks are low", Rejects: dialog.BulkGrowth}
	criticalDisks = &dialog.Condition{Name: "the disks are full", Rejects: dialog.SmallGrowth}
	atQuota       = &dialog.Condition{Name: "the keyspace is at its quota", Rejects: dialog.SmallGrowth}
	afterRestart  = &dialog.Condition{Name: "a node has restarted"}
	// Each user has a copy of restricted with its own grants.
	restricted = &dialog.Condition{Name: "the user is restricted"}
)

// Conditions lists the conditions of the dialogs on a calm cluster.
var Conditions = []*dialog.Condition{calm, afterRestore, lowDisks, criticalDisks, atQuota, afterRestart, restricted}

// DrawPlan returns the cluster on which the dialogs of a seed take place.
func DrawPlan(seed uint64) *plan.Plan {
	return drawCalmPlan(netsim.NewStream(seed, "inprocess/calm plan"), seed, calmVariant(seed).TLS, 1, 2, 2, 3, 3)
}

// Execute runs the dialogs on a cluster from DrawPlan, as inprocess.Execute runs a plan.
func Execute(t *testing.T, p *plan.Plan) *inprocess.Result {
	return inprocess.ExecuteFunc(t, p, calmVariant(p.Seed), converse)
}

// recorder counts each predicted response as an acknowledged operation, which a pass requires.
type recorder struct{ *inprocess.Run }

func (r recorder) Count(name string, n int64) {
	r.Run.Count(name, n)
	if name == dialog.CounterPredicted {
		r.Run.Count(verdict.CounterAcknowledged, n)
	}
}

func converse(ctx context.Context, r *inprocess.Run) {
	s := r.Stream("dialogs")
	link := memnet.Link{Delay: inprocess.CalmLink.Delay, Jitter: plan.Pick(s, inprocess.CalmLink.Jitter, 2*time.Millisecond), Fragment: r.Variant.Fragment}
	r.Net.SetLinks(func(memnet.Route) memnet.Link { return link })
	c := &conversation{Run: r, session: &dialog.Session{Recorder: recorder{r}, Rand: s, Condition: calm}, script: r.Stream("dialogs/script")}
	c.session.TransferTime = func() time.Duration {
		buffers := r.Net.Stats().Bytes / int64(r.Variant.Network.BufferBytes) // A connection carries one at a time.
		return time.Duration(buffers) * (link.Delay + link.Jitter/2)
	}
	// Nodes that measure their disks take much longer to start.
	c.measuresDisks = c.script.IntN(5) < 2
	c.primary = c.newSite(ctx, "calm", r.Plan)
	r.Cluster = c.primary.Cluster
	r.Operator = c.primary.operator.machine
	c.commands = &clidialog.Dialog{Session: c.session, Site: c.primary.Site, Dir: r.TempDir()}
	c.play(ctx)
	c.inspectAtRest(ctx)
	c.primary.close(ctx)
	if c.standby != nil {
		c.standby.close(ctx)
	}
}

// play goes through a few episodes. The streams and the waiting calls of one outlast the next.
func (c *conversation) play(ctx context.Context) {
	s := c.script
	p := c.primary
	p.addUsers(ctx)
	for _, name := range dialogKeyspaces {
		p.Keyspaces[name].Execute(ctx, etcdPut("a", 1))
	}
	p.round(ctx, calm)
	episodes := []func(context.Context){c.runCommands, p.restrict, plan.Pick(s, c.reachQuota, c.restartNode, c.useManyKeys)}
	if c.measuresDisks {
		episodes = append(episodes, c.fillDisks)
	}
	if s.IntN(2) == 0 {
		episodes = append(episodes, c.restoreOrUpdate, c.restoreOrUpdate)
	}
	for _, i := range s.Perm(len(episodes)) {
		if !c.session.Ended() {
			episodes[i](ctx)
			p.auditStatus(ctx)
		}
	}
	p.Audit(ctx)
	if c.restored != nil && !c.session.Ended() {
		c.commands.Update(ctx, c.restored)
		c.standby.round(ctx, afterRestore)
		c.standby.restrict(ctx)
		c.standby.auditStatus(ctx)
	}
}

// inspectAtRest requires that the nodes, whose clients are idle, are like nodes that have just
// started. They hold nothing for clients, and what they report does not change when they restart,
// which empties their caches and replaces all leaders.
func (c *conversation) inspectAtRest(ctx context.Context) {
	p := c.primary
	p.Close(ctx)
	for _, n := range p.Nodes {
		if !c.session.Ended() {
			inprocess.AwaitRelease(ctx, inprocess.NewProber(c.Run), n)
			c.restart(ctx, n)
		}
	}
	p.auditStatus(ctx)
	p.Audit(ctx)
}

func etcdPut(key string, size int) *etcdpb.Command {
	return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(key), Value: make([]byte, size)}}}
}

// runCommands runs the commands, with a few calls between them so that each finds other data.
func (c *conversation) runCommands(ctx context.Context) {
	c.commands.Round(ctx, c.primary.chat)
}

// fillDisks lets another program take a part of the reserve on all disks.
func (c *conversation) fillDisks(ctx context.Context) {
	condition := lowDisks
	free := uint64(inprocess.LowSpace)
	if c.script.IntN(2) == 0 {
		condition = criticalDisks
		free = inprocess.CriticalSpace
	}
	c.primary.leaveFree(ctx, free)
	if c.session.OneIn(3) {
		c.restartAny(ctx)
		sleep.For(ctx, inprocess.ShortageSettles)
	}
	c.primary.round(ctx, condition)
	if c.session.OneIn(2) {
		c.session.Condition = condition
		c.commands.Round(ctx, func(context.Context) {})
		c.session.Condition = calm
	}
	c.primary.leaveFree(ctx, inprocess.RoomyDisk)
	c.primary.chat(ctx)
}

// reachQuota gives a keyspace a quota that one of its keys fills.
func (c *conversation) reachQuota(ctx context.Context) {
	const quota, ballast = 1 << 10, "ballast"
	name := dialogKeyspaces[0]
	k := c.primary.Keyspaces[name]
	k.Execute(ctx, etcdPut(ballast, quota))
	c.commands.SetQuota(ctx, name, quota)
	if c.session.OneIn(3) {
		c.restartAny(ctx)
	}
	k.Ballast = []byte(ballast)
	c.session.Condition = atQuota
	k.Round(ctx)
	k.Ballast = nil
	c.session.Condition = calm
	if c.script.IntN(3) > 0 { // Otherwise the keyspace's streams outlast the quota.
		c.makeRoom(ctx, k)
	}
	c.commands.SetQuota(ctx, name, 0)
	c.primary.chat(ctx)
}

// makeRoom deletes all keys of a keyspace at its quota. Their history still fills it, so it has to
// compact itself before it accepts a put. The streams end first, since no model predicts that.
func (c *conversation) makeRoom(ctx context.Context, k *clidialog.Keyspace) {
	k.Close(ctx)
	whileFull := &etcdpb.RangeRequest{Key: []byte("a"), Revision: k.Model.Revision()}
	k.Execute(ctx, &etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}}})
	if c.session.Ended() {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, c.RecoveryBound())
	defer cancel()
	put := etcdPut("a", 1)
	if err := inprocess.EtcdEndpoints(k.Ports).Insist(bounded, etcdtest.Put, put.Op.RequestPut, &etcdpb.Empty{}); err != nil {
		c.session.Violate("quota", "all keys of a keyspace at its quota were deleted, but a put fails: %v", err)
	}
	k.Model.Apply(put)
	if err := k.Ports[0].Call(bounded, etcdtest.Range, whileFull, &etcdpb.Empty{}); !etcdapi.IsCompacted(err) {
		c.session.Violate("quota", "a keyspace accepts a put, but a read of the history that fills it returns: %v", err)
	}
	// This compaction is later than the keyspace's own, so the model knows the history again.
	k.Execute(ctx, &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: k.Model.Revision()}})
	c.Count("quotas reached and left", 1)
}

func (c *conversation) restartNode(ctx context.Context) {
	c.restartAny(ctx)
	c.primary.round(ctx, afterRestart)
}

func (c *conversation) restartAny(ctx context.Context) {
	c.restart(ctx, dialog.Pick(c.session, c.primary.Nodes...))
}

// restart restarts a node. The streams and the waiting calls at the others must not notice.
func (c *conversation) restart(ctx context.Context, n *inprocess.Node) {
	p := c.primary
	p.Keys.Leave(ctx, n.Number-1)
	for _, name := range dialogKeyspaces {
		p.Keyspaces[name].Leave(ctx, n.Number-1)
	}
	dialog.Pick(c.session, n.Stop, n.Kill)()
	sleep.For(ctx, plan.Between(c.session.Rand, time.Millisecond, time.Second))
	_ = n.Start() // Start reports its error.
	p.awaitService(ctx)
}

func (c *conversation) useManyKeys(ctx context.Context) {
	c.primary.Keys.Close(ctx)
	keys := 1300
	hasTinyPages := c.Plan.Limits[limit.PagePairs]+c.Plan.Limits[limit.PageBytes] > 0 || c.Variant.Tuning.RedisAtOnce > 0
	if hasTinyPages { // A thousand round trips would exceed dialog.Patience.
		keys = 130
	}
	c.primary.Keys.ManyKeys(ctx, keys)
}

// restoreOrUpdate restores a backup into a second cluster, or brings that one up to date.
func (c *conversation) restoreOrUpdate(ctx context.Context) {
	if c.restored != nil {
		c.commands.Update(ctx, c.restored)
		return
	}
	c.commands.CreateBackup(ctx)
	if c.session.Ended() {
		return
	}
	name := "standby"
	if slices.ContainsFunc(c.primary.users, func(u restrictedUser) bool { return u.token != "" }) {
		name = c.primary.Name // A token names its cluster.
	}
	c.standby = c.newSite(ctx, name, drawCalmPlan(c.session.Rand, c.Plan.Seed, c.Variant.TLS, 1, 1, 2))
	c.standby.users = c.primary.users
	c.restored = c.commands.Restore(ctx, c.standby.Site)
}
