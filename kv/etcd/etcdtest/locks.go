package etcdtest

import "strings"

// The methods of the services Lock and Election.
var (
	Lock     = Method{"v3lockpb.Lock/Lock", "lock/lock"}
	Unlock   = Method{"v3lockpb.Lock/Unlock", "lock/unlock"}
	Campaign = Method{"v3electionpb.Election/Campaign", "election/campaign"}
	Proclaim = Method{"v3electionpb.Election/Proclaim", "election/proclaim"}
	Leader   = Method{"v3electionpb.Election/Leader", "election/leader"}
	Observe  = Method{"v3electionpb.Election/Observe", "election/observe"}
	Resign   = Method{"v3electionpb.Election/Resign", "election/resign"}
)

// fullName returns the path of the method in gRPC. A name without a package is in etcdserverpb.
func (m Method) fullName() string {
	if strings.Contains(m.Name, ".") {
		return "/" + m.Name
	}
	return "/etcdserverpb." + m.Name
}
