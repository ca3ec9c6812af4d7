// Package health judges whether a node is stalled or slow, and how it compares with its peers. All
// groups of a node share its disk and its links, so one judgment serves them all, including the
// idle ones. A Monitor is a deterministic state machine that kv/node feeds with measurements.
//
// A node cannot tell by itself whether another one would lead better. While it is slow, it
// therefore exchanges Probes with its peers. Healthy nodes send none.
//
// Invariants:
//
//	HEALTH-1 A node is stalled from the moment that a write of its log has taken too long until one
//	         completes in time, and while its engine makes no progress. It then leads no group that
//	         has other voters, and does not campaign.
//	HEALTH-2 A node is slow only after its disk or its links have been slow for several successive
//	         measurements. It gives up a leadership only if a quorum of the other voters is much
//	         faster, so nothing moves if all nodes are slow.
//	HEALTH-3 A node that was stalled or slow keeps reporting that to its peers for a probation, in
//	         which they offer it no leadership.
//	HEALTH-4 A node that has restarted is offered no leadership while it replays its log. It may have
//	         all entries by then, but could serve no request.
//	HEALTH-5 A group accepts bulk growth while all of its voters have their disk reserve, or a
//	         running majority has. It accepts small growth while a majority has half of the
//	         reserve, and all other writes always. Nodes send messages about their space only
//	         while one of them has a shortage.
//	HEALTH-6 A node with less than half of its reserve withdraws from the groups that can grow
//	         without it: it neither leads them nor takes their entries, and their leaders keep no
//	         log for it. A node whose disk is about to be full withdraws from all groups that can
//	         do without it. In the others it leads and takes entries, since nothing could be
//	         deleted otherwise. A replica that catches up, from the log or from a Raft snapshot,
//	         takes no more between two measurements than the disk has room for.
//	HEALTH-7 A node gives up damaged data only when each group in which it votes has a majority
//	         without it that has the data, and has verified its files since the damage was found.
//	         Until then it keeps voting and storing entries. A read or a copy that meets damage
//	         fails, and does not stop the node.
//	HEALTH-8 A node is impaired while its data is damaged, or its links lose large messages. It
//	         transfers its leaderships to nodes that are not, and is offered none. It still
//	         campaigns, since all nodes may be impaired.
//	HEALTH-9 A leader is stuck once its pending writes have made no progress for StuckAfter, and
//	         reports that its partition is unavailable. It steps down only on evidence that others
//	         would do better: its links lose large messages, and a majority without it responds.
package health
