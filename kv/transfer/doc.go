// Package transfer implements the protocol that streams a Raft snapshot to a replica that needs log
// entries which have been compacted (§7; dissertation §5). It consists of a Sender, a Receiver, and
// the encoding of their messages. Sender and Receiver are deterministic state machines driven by
// kv/replica. They know nothing about storage: they request reading, staging and installing from
// their caller, one request at a time. A stage is the area in the receiver's engine in which a
// snapshot is assembled until it is complete.
//
// The receiver acknowledges with its Position: the number of staged chunks and the last staged key.
// The sender reads on from that position, keeps the chunks that are not staged yet, and has a
// bounded window of them in flight. Each chunk names the key that precedes it, so it fits exactly
// one position of one snapshot.
//
// Every message of a sender has a sequence number (Chunk.Try), and an ack carries the highest
// number that the receiver has seen. This lets the sender distinguish a delayed ack from the ack of
// a receiver that has lost data. A probe is a chunk without data that asks for the position. It is
// the sender's first message, and is repeated when acks are missing. The end of the snapshot is a
// separate message that is never staged, so a receiver that staged everything and then restarted is
// told again that the snapshot is complete.
//
// Invariants:
//
//	XFER-1   Chunks of two snapshots are never mixed. A chunk is staged only if its Identity and
//	         configuration match the snapshot being received, its number is the next one, and its
//	         After is the last staged key.
//	XFER-2   The receiver decides where to resume. The sender reads and sends only from the newest
//	         position that it was told, or from a position that follows it (mutant LIVE-04).
//	XFER-3   A snapshot being received is replaced only by a snapshot from a newer term, or by a
//	         newer snapshot from the same term, and never while it is being installed. A snapshot
//	         that the receiver's state already covers is acknowledged with Done and never staged
//	         (mutant SNAP-03).
//	XFER-4   An ack goes to the sender of the chunk that it acknowledges, or to the latest sender of
//	         the snapshot being received, and carries that sender's term and stream. A sender
//	         ignores all other acks (mutant SNAP-18).
//	XFER-5   Done is sent only after Installed(nil) or SetCovered, when the snapshot is durable or
//	         the replica's state covers it (mutant SNAP-17).
//	XFER-6   A sender always terminates: after SilenceTimeout without an ack that it waits for,
//	         after StallTimeout without a new highest position, or when the receiver has fallen back
//	         more than MaxRestarts times (mutant LIVE-04).
//	XFER-7   Sender and receiver each hold at most Window×ChunkBytes of data, plus one chunk and a
//	         constant.
//	XFER-8   The data sent in any interval t, including retransmissions, is at most BytesPerSecond×t
//	         plus the larger of ChunkBytes and one chunk.
//	XFER-9   A sender has at most one read outstanding, and a receiver at most one request. The
//	         result of a request never reaches a snapshot that has replaced the requesting one.
//	XFER-10  Every message has exactly one encoding, and a decoder checks each bound before it
//	         allocates.
package transfer
