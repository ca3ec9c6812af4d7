// Package model is a sequential model of the whole store. It executes the committed logs of all
// partitions, predicts every response and every watch event, and checks real-time order. It follows
// docs/reference/guarantees.md and docs/internals/formats.md, and shares only the decoder of
// commands with kv/machine. It does not depend on the simulation.
//
// # Contract
//
// Pass the committed entries of each partition to [Model.Apply] in log order. The order between
// partitions does not matter. Record what clients saw with the Record methods and [Model.Watch], in
// any order. Then call [Model.Check]. By then the logs must include every entry that a client has
// seen, and every write to the keys of [Config.Keys] must have been recorded, with the outcome
// Unknown if it has not returned. All times are readings of one clock. A Model is not safe for
// concurrent use.
//
// The documents leave the store two choices: it may reject a command or evict a session because a
// limit on sizes is reached, and it may spread the deletion of expired keys over several entries.
// An entry may therefore carry a [Report] of what the store did. The model checks that the choice
// was allowed, and follows it. Without reports, it assumes that no session expires and that no
// other limit than the default window of a session is reached.
//
// # Time
//
// A write takes effect when its entry is committed, and a transaction that spans partitions when
// its decision is. The model keeps an earliest and a latest time for each entry, and reports a
// violation only if no times within those bounds explain what clients saw.
//
// # Invariants
//
//	MODEL-1  A write whose outcome is OK was executed once, between its call and its response, and
//	         has the results that the model computes.
//	MODEL-2  A write whose outcome is Failed is never executed, and one whose outcome is Unknown is
//	         executed at most once.
//	MODEL-3  A read returns the state at its log index. Unless it is stale, that state was current
//	         between its call and its response. An atomic read returns states that were current
//	         together.
//	MODEL-4  A prepared transaction is committed if and only if a decision to commit lists it, and
//	         its keys and the ranges that it has checked do not change meanwhile.
//	MODEL-5  A key expires only when its TTL has passed or its lease has ended.
//	MODEL-6  A watch receives each change of a key once and in order. After a reset it continues
//	         from a state that the key had, and never goes back.
//	MODEL-7  A session ends exactly when it is closed, has been inactive for its TTL, or is the
//	         least recently used one of a full table. Only large results may end it sooner.
//	MODEL-8  A list shows the keys that its range had at one point in time between its call and its
//	         response, in order, up to its limits. A count is their number at such a point.
//	MODEL-9  A range delete deletes the keys of its range in all partitions, except for the reserved
//	         ones, and returns their number. It deletes none if they exceed the limit.
package model
