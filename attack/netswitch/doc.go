// Package netswitch carries IPv4 packets between network namespaces, and applies the rules of
// package relay to them. The kernel's own TCP and UDP run on both sides, so every port works.
//
// # Invariants
//
//	SWITCH-1  A packet reaches only a device that is attached to the switch.
//	SWITCH-2  A stalled direction holds TCP segments, and delivers them when the stall ends, so that
//	          connections resume without waiting for a retransmission. It drops all other packets.
//	SWITCH-3  If only one direction is stalled, bare acknowledgments pass it, so that the other
//	          direction keeps working on open connections.
//	SWITCH-4  A link that is cut resets both ends of each connection that uses it, and drops all
//	          other packets. A node that has never had a device refuses connections.
//	SWITCH-5  The packets that wait in one direction are bounded. Further ones are dropped, as by a
//	          router.
//	SWITCH-6  Close returns when all devices are closed and no goroutine is left.
package netswitch
