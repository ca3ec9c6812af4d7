package keyspace

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const (
	// AnnounceEvery is how often a node announces that it serves a keyspace. It is no longer listed
	// once another node has done so memberTTL after it, by the log time.
	AnnounceEvery, memberTTL = time.Minute, 10 * AnnounceEvery
	// maxMembers and maxMemberBytes bound the list.
	maxMembers, maxMemberBytes = 256, 1 << 10
)

type announcement = etcdpb.Announcements_Announcement

func lapsed(a *announcement, now Now) bool { return now.Log-a.Time > int64(memberTTL) }

func (k *space) announcements() (*etcdpb.Announcements, error) {
	list := &etcdpb.Announcements{}
	value, _, err := k.get(kindMembers)
	if err == nil && proto.Unmarshal(value, list) != nil {
		err = damaged(kindMembers)
	}
	return list, err
}

// announce records that a node serves the keyspace.
func (k *space) announce(m *etcdpb.Member, now Now) error {
	list, err := k.announcements()
	if err != nil {
		return err
	}
	list.All = slices.DeleteFunc(list.All, func(a *announcement) bool { return a.Member.GetID() == m.ID || lapsed(a, now) })
	if len(list.All) >= maxMembers || proto.Size(m) > maxMemberBytes {
		return failure(etcdpb.Failure_REQUEST_TOO_LARGE)
	}
	list.All = append(list.All, &announcement{Member: m, Time: now.Log})
	slices.SortFunc(list.All, func(a, b *announcement) int { return cmp.Compare(a.Member.GetID(), b.Member.GetID()) })
	value, err := proto.Marshal(list)
	k.set(kindMembers, value)
	return err
}

// members returns the nodes that serve the keyspace, sorted by ID.
func (k *space) members() (members []*etcdpb.Member, err error) {
	list, err := k.announcements()
	for _, a := range list.All {
		members = append(members, a.Member)
	}
	return members, err
}
