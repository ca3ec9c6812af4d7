package activity

import (
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/connections"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/operations"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions"
)

// All returns the activities of drawn runs, in the order of their hooks. A run has at most one of
// the last two, because they destroy the cluster.
func All() []inprocess.NamedActivity {
	return []inprocess.NamedActivity{
		{Name: "leaks", New: connections.NewAbandonedCalls},
		{Name: "slow-connections", New: connections.NewSlowOpening},
		{Name: "monitoring", New: operations.NewMonitoring},
		{Name: "mistakes", New: connections.NewMistakes},
		{Name: "etcd-crowd", New: etcdapi.NewCrowd},
		{Name: "etcd-locks", New: etcdapi.NewLocks},
		{Name: "outage", New: connections.NewOutage},
		{Name: "cut-off", New: connections.NewCutOff},
		{Name: "restoration", New: operations.NewRestoration},
		{Name: "revocation", New: operations.NewRevocation},
		{Name: "restart", New: connections.NewRestart},
		{Name: "full-disks", New: operations.NewFullDisks},
		{Name: "typo", New: operations.NewTypo},
		{Name: "relocation", New: operations.NewRelocation},
		{Name: "rotation", New: operations.NewRotation},
		{Name: "offline-check", New: operations.NewOfflineCheck},
		{Name: "permissions", New: permissions.New},
		{Name: "verification", New: operations.NewVerification},
		{Name: "lasting-faults", New: operations.NewLastingFaults},
		{Name: "recovery", New: operations.NewLostMajority},
	}
}
