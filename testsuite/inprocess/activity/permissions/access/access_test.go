package access

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var ann = Principal{Name: Name{User, "ann"}}

func after(t *testing.T, l List, changes ...Change) List {
	for _, c := range changes {
		c.Role, c.Names = User, []string{"ann"}
		var valid bool
		l, valid = l.Apply(c)
		require.True(t, valid)
	}
	return l
}

func TestGrantsAddUpAndLockOutOtherUsers(t *testing.T) {
	bob := Principal{Name: Name{User, "bob"}}
	require.True(t, List{}.Allows(bob, Need{Permission: ReadWrite, Key: "a"}))
	l := after(t, List{}, Change{Need: Need{Permission: Read, Key: "a"}}, Change{Need: Need{Permission: Write, Key: "ab"}})
	require.True(t, l.Allows(ann, Need{Permission: ReadWrite, Key: "abc"}))
	require.False(t, l.Allows(ann, Need{Permission: Write, Key: "a"}))
	require.False(t, l.Allows(ann, Need{Permission: Read, Key: ""}))
	require.False(t, l.Allows(bob, Need{}))
}

func TestOnlyTheTwoNewestTokensAreValid(t *testing.T) {
	l := after(t, List{}, Change{Need: Need{Permission: Read, Key: ""}},
		Change{Action: AddToken, Secret: "1"}, Change{Action: AddToken, Secret: "2"}, Change{Action: AddToken, Secret: "3"})
	require.False(t, l.Allows(Principal{Name: ann.Name, Secret: "1"}, Need{}))
	require.True(t, l.Allows(Principal{Name: ann.Name, Secret: "2"}, Need{}))
	l = after(t, l, Change{Action: Revoke}, Change{Need: Need{Permission: Read, Key: ""}})
	require.False(t, l.Allows(Principal{Name: ann.Name, Secret: "3"}, Need{}))
	require.True(t, l.Allows(ann, Need{}))
}

// PERM-1, PERM-2
func TestAChangeIsCertainOnlyOnNodesThatReportedIt(t *testing.T) {
	line, write := NewTimeline(2), Need{Permission: Write, Key: "a"}
	line.Request(after(t, List{}, Change{Need: Need{Permission: Read, Key: "a"}}))
	require.False(t, line.Reported(1, 9), "the version of the list is not known yet")
	line.Confirm(9)
	require.True(t, line.Reported(1, 9))
	require.False(t, line.Reported(2, 8))
	mark := line.Mark()
	require.False(t, line.Since(mark, 1).MayAllow(ann, write))
	require.False(t, line.Since(mark, 1).MayDeny(ann, Need{Permission: Read, Key: "a"}))
	for _, node := range []int{2, AnyNode} {
		require.True(t, line.Since(mark, node).MayAllow(ann, write))
		require.True(t, line.Since(mark, node).MayDeny(ann, write))
	}
	line.Started(1)
	require.True(t, line.Since(mark, 1).MayAllow(ann, write))
}

// PERM-3
func TestANodeThatMissesAChangeCannotConfirmItsList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		line, write := NewTimeline(3), Need{Permission: Write, Key: "a"}
		mayWrite := func() bool { return line.ConfirmedSince(line.Mark(), 3).MayAllow(ann, write) }
		line.Request(after(t, List{}, Change{Action: Revoke}))
		line.Confirm(9)
		line.Started(3)
		require.False(t, mayWrite(), "only the driver confirms the list of a node that has just started")
		line.Reported(1, 9)
		time.Sleep(time.Minute)
		require.True(t, mayWrite(), "nodes 2 and 3 are a majority")
		line.Reported(2, 9)
		require.True(t, mayWrite())
		time.Sleep(confirmationsEnd)
		require.False(t, mayWrite())
		require.True(t, line.Since(line.Mark(), 3).MayAllow(ann, write))
	})
}
