// Package confchange represents the membership of a Raft group, and changes it by joint consensus
// (§6, dissertation §4.3). It is pure; raft appends the resulting configurations to the log.
//
// A Config is always stored and sent whole, never as a difference: the one in effect comes from the
// newest configuration entry in the log and nothing else.
//
// Every change of voters, even of a single one, goes through a joint configuration, in which old
// and new voters must agree separately. Learners get the log but have no vote, so adding or
// removing one needs no joint phase.
//
// Invariants:
//
//	CONF-1  Members are ascending by id, each at most once, and at most one for each node. In a
//	        joint configuration a node may also have a leaving member, which the other replaces.
//	CONF-2  Each member is an incoming voter, an outgoing voter, or a learner; never incoming voter
//	        and learner. Only a joint configuration has outgoing voters.
//	CONF-3  There are 1 to MaxVoters incoming voters, and as many outgoing ones if joint. (Config{}
//	        belongs to a replica that has not received a configuration yet.)
//	CONF-4  A member that is added gets Generation+1, and Generation never goes back: no replica id
//	        is ever reused in a group.
//	CONF-5  A joint configuration is only followed by Leave: its incoming voters and the learners.
//	CONF-6  The epoch never goes back.
package confchange
