; One partition of Holdfast above its log, with its clients, for any number of clients, keys and
; nodes. The last section proves that puts, gets, deletions and compare-and-set are linearizable,
; and that a write takes effect at most once. spec/lang/README.md describes the language.
; CORE-n, REP-n, MACH-n and NODE-n are invariants in kv/client/core, kv/replica, kv/machine and
; kv/node.
;
; All steps of raft.spec happen here too, so leaders change and replicas crash, join and leave at
; any time. This proof uses only the theorems of that file.
;
; An application calls an operation. Its client sends any number of requests for it, each to any
; node, and without waiting for the earlier ones. A request may be lost or arrive at any later time.
; A response is a fact that stays true, so it may be lost, late or duplicated.

(import raft.spec)

; ==== Maps ====
;
; Keys, values and results are numbers.

(define Absent () Int 0)

(sort Map)
(function emptyMap () Map)
(function get (Map Int) Int)
(function put (Map Int Int) Map)

(axiom empty-map (forall ((k Int)) (= (get emptyMap k) Absent)))
(axiom get-after-put (forall ((m Map) (k Int) (v Int) (j Int))
  (! (= (get (put m k v) j) (ite (= j k) v (get m j))) :pattern ((get (put m k v) j)))))

; The state of a state machine is three maps.
(sort State)
(function stateOf (Map Map Map) State)
(function data (State) Map)      ; the value of each key
(function sessions (State) Map)  ; the lowest unacknowledged sequence number of each open session
(function results (State) Map)   ; the saved result of each ticket that was executed

(axiom parts-of-state (forall ((a Map) (b Map) (c Map))
  (! (let ((s (stateOf a b c))) (and (= (data s) a) (= (sessions s) b) (= (results s) c)))
    :pattern ((stateOf a b c)))))

(define initial () State (stateOf emptyMap emptyMap emptyMap))

; ==== Operations on a plain map ====

; The operations of clients are positive numbers. The cluster itself may change keys too, such as
; when they expire or a transaction commits.
(define Nobody () Int 0)
(define Cluster () Int (- 1))

; Swap is compare-and-set. Its expected value and its new value may be Absent. Other stands for any
; other write, such as a batch or an increment: its result and its effect are arbitrary.
(define Get () Int 0)
(define Put () Int 1)
(define Delete () Int 2)
(define Swap () Int 3)
(define Other () Int 4)

(function kindOf (Int) Int)
(function keyOf (Int) Int)
(function valueOf (Int) Int)
(function expected (Int) Int)
(function otherResult (Int) Int)
(function otherEffect (Int Map) Map)  ; the effect of the write that follows i entries

; A result is one of these, or the value that the operation has found.
(define NoResult () Int 0)
(define NotFound () Int (- 1))
(define Done () Int (- 2))
(define found ((v Int)) Int (ite (= v Absent) NotFound v))

(define resultOf ((o Int) (m Map)) Int
  (let ((kind (kindOf o)) (old (get m (keyOf o))))
    (ite (= kind Get) (found old)
    (ite (= kind Put) Done
    (ite (= kind Delete) (ite (= old Absent) NotFound Done)
    (ite (= kind Swap) (ite (= old (expected o)) Done (found old))
      (found (otherResult o))))))))

(define effectOf ((o Int) (i Int) (m Map)) Map
  (let ((kind (ite (= o Cluster) Other (kindOf o))) (k (keyOf o)))
    (ite (or (= o Nobody) (= kind Get)) m
    (ite (= kind Put) (put m k (valueOf o))
    (ite (= kind Delete) (put m k Absent)
    (ite (= kind Swap) (ite (= (get m k) (expected o)) (put m k (valueOf o)) m)
      (otherEffect i m)))))))

; ==== Requests and entries ====

; Requests are positive numbers too. A ticket is a session together with a sequence number.
(define NoRequest () Int 0)
(define NoTicket () Int 0)

(function operationOf (Int) Int)
(function ticketOf (Int) Int)
(function ackedOf (Int) Int)    ; The request acknowledges the results up to this sequence number.
(function sessionOf (Int) Int)  ; A session is named by the index of the entry that opened it.
(function sequenceOf (Int) Int)

; What a state machine does with an entry. It skips one that has no command, meets a lock or exceeds
; a limit, and a session may have expired at any entry. Only the log may decide these things.
(define Skipped () Int 0)
(define Executed () Int 1)
(define Repeated () Int 2)       ; It returns the saved result of an earlier entry.
(define SessionOpened () Int 3)
(define SessionEnded () Int 4)
(function outcomeOf (Log) Int)

; ==== State ====

; Clients.
(var called ((o Int)) Bool false)
(var attempt ((o Int) (q Int)) Bool false)  ; The request q was sent for the operation.
(var ticket ((o Int)) Int NoTicket)         ; the ticket of its latest request
(var holder ((x Int)) Int Nobody)           ; the operation that has used the ticket
(var failed ((o Int)) Bool false)           ; It was reported as not applied.

; What the node that has received a request knows about it.
(var received ((q Int)) Bool false)
(var arrival ((q Int)) Int 0)           ; lastRead when it arrived
(var proposal ((q Int)) Log empty)      ; its entry, while the fate of that entry is unknown
(var executed ((q Int)) Bool false)     ; Its entry was executed.
(var answer ((q Int)) Int NoResult)     ; the result of its entry

; Responses.
(var response ((q Int)) Int NoResult)
(var rejected ((q Int)) Bool false)

; The request whose command is in the entry.
(var source ((e Log)) Int NoRequest)

; State machines.
(var applied ((n Replica)) Log empty)
(var state ((n Replica)) State initial)
(var lastEntry ((n Replica)) Log empty)      ; the last entry that it has applied, and not loaded
(var lastResult ((n Replica)) Int NoResult)

; A replica has had this state after the entry. It may be on a disk, in a snapshot, or being read.
(var hasImage ((e Log)) Bool (= e empty))
(var image ((e Log)) State initial)

; The history, which only the proof uses. Its clock ticks when an entry is applied for the first
; time, by whichever replica, so that the time is the number of such entries.
(ghost frontier () Log empty)
(define now () Int (length frontier))
(ghost stateAt ((i Int)) State initial)
(ghost writeAt ((i Int)) Int Nobody)       ; the write that took effect at the tick from i to i + 1
(ghost calledAt ((o Int)) Int 0)
(ghost returnedAt ((o Int)) Int 0)
(ghost returned ((o Int)) Int NoResult)    ; the result that the application got
(ghost instant ((o Int)) Int 0)            ; the time of the map that gave that result
(ghost responseInstant ((q Int)) Int 0)
(ghost executor ((o Int)) Int NoRequest)   ; the request by which the write took effect
(ghost effectAt ((o Int)) Int 0)
(ghost frontierAtArrival ((q Int)) Log empty)

(define mapAt ((i Int)) Map (data (stateAt i)))

(define sent ((q Int)) Bool (attempt (operationOf q) q))
(define isWrite ((o Int)) Bool (distinct (kindOf o) Get))
(define allRejected ((o Int)) Bool (forall ((q Int)) (=> (attempt o q) (rejected q))))

; ==== Clients ====

; An application calls an operation.
; Go: Core.Submit.
(step Call ((o Int))
  (guard new-operation (and (> o 0) (not (called o))))
  (set (called o) true)
  (set (calledAt o) now))

; The client sends a request. A retry of a write has the same ticket. Only if nodes have rejected
; all earlier requests may it have another ticket, or none (CORE-3, CORE-6).
; Go: Core.send.
(step Send ((o Int) (q Int))
  (guard in-progress (and (called o) (not (failed o))))
  (guard own-request (and (> q 0) (= (operationOf q) o)))
  (guard same-ticket (or
    (not (isWrite o))
    (and (= (ticketOf q) (ticket o)) (distinct (ticket o) NoTicket))
    (allRejected o)))
  (guard unused-ticket (or
    (= (ticketOf q) NoTicket) (= (holder (ticketOf q)) Nobody) (= (holder (ticketOf q)) o)))
  (set (attempt o q) true)
  (set (ticket o) (ticketOf q))
  (set (holder (ticketOf q)) (ite (= (ticketOf q) NoTicket) Nobody o)))

; The client returns the result in the response to any request of the operation.
; Go: Core.executed.
(step Return ((o Int) (q Int))
  (guard was-answered (and (attempt o q) (distinct (response q) NoResult)))
  (set (returned o) (response q))
  (set (returnedAt o) now)
  (set (instant o) (responseInstant q)))

; The client reports that a write was not applied (CORE-7). It may also give up at any time and
; report that the outcome is unknown, which promises nothing and needs no step.
; Go: Core.giveUp.
(step Fail ((o Int))
  (guard all-rejected (allRejected o))
  (set (failed o) true))

; ==== Nodes ====

; A request arrives. A connection may lose a request, but does not deliver it twice: the node could
; then reject one copy and execute the other.
; Go: Node.Request.
(step Receive ((q Int))
  (guard was-sent (sent q))
  (assume delivered-once (not (received q)))
  (use linearizable-reads 0 frontier)
  (set (received q) true)
  (set (arrival q) lastRead)
  (set (proposal q) empty)
  (set (executed q) false)
  (set (frontierAtArrival q) frontier))

; A leader puts the command of a write into its next entry e, which LeaderAppend then appends. It
; may do so again if the entry was skipped because of a lock.
; Go: Replica.appendQueued.
(step Propose ((n Replica) (q Int) (e Log))
  (guard pending-write (and (received q) (not (rejected q)) (isWrite (operationOf q))))
  (guard no-entry-in-doubt (= (proposal q) empty))
  (guard not-executed (not (executed q)))
  (guard next-entry (and (= (role n) Leader) (extends e (log n)) (= (lastTerm e) (currentTerm n))))
  (guard one-command (= (source e) NoRequest))
  (use new-entries-are-undecided n e)
  (set (source e) q)
  (set (proposal q) e))

; The node has applied an entry with the index and the term of a proposal. It takes that entry's
; result for the request's (REP-3).
; Go: Replica.complete.
(step Complete ((n Replica) (q Int))
  (guard was-appended (and
    (distinct (proposal q) empty)
    (prefix (proposal q) (leaderLog (lastTerm (proposal q))))))
  (guard same-index (= (length (lastEntry n)) (length (proposal q))))
  (guard same-term (= (lastTerm (lastEntry n)) (lastTerm (proposal q))))
  (use index-and-term-identify (lastEntry n) (proposal q) (lastTerm (proposal q)))
  (set (proposal q) empty)
  (set (executed q) (= (outcomeOf (lastEntry n)) Executed))
  (set (answer q) (lastResult n)))

; The node has applied an entry of another term at the index of a proposal, which is therefore lost.
; Go: Replica.complete.
(step LoseProposal ((n Replica) (q Int))
  (guard same-index (= (length (lastEntry n)) (length (proposal q))))
  (guard other-term (distinct (lastTerm (lastEntry n)) (lastTerm (proposal q))))
  (set (proposal q) empty))

; The node responds to the write q with the result of request p. That is q itself, or an earlier
; copy that q has joined (NODE-37).
; Go: request.Written, retries.respond.
(step Respond ((q Int) (p Int) (result Int))
  (guard same-write (or (= p q)
    (and (received q) (= (ticketOf p) (ticketOf q)) (distinct (ticketOf q) NoTicket))))
  (guard own-result (and (= result (answer p)) (distinct result NoResult)))
  (set (response q) result)
  (set (responseInstant q) (effectAt (operationOf q))))

; The node responds that the request was not applied, for example because it is not the leader or
; the session has ended (REP-4). The client's connection does the same for a request that it has not
; sent. A node that does not know takes no step, and responds that the outcome is unknown.
; Go: request.dropped, request.Written.
(step Reject ((q Int))
  (guard no-entry-in-doubt (= (proposal q) empty))
  (guard not-executed (not (executed q)))
  (set (rejected q) true))

; Any node responds to a get from its state after the entry e. It has begun the read r of raft.spec
; since the request arrived (REP-5).
; Go: request.Read, request.ReadDone.
(step RespondToGet ((q Int) (r Int) (e Log) (result Int))
  (guard pending-get (and (received q) (not (isWrite (operationOf q)))))
  (guard read-began-later (> r (arrival q)))
  (guard read-index-applied (and (< 0 (readIndex r)) (<= (readIndex r) (length e))))
  (guard was-applied (hasImage e))
  (guard plain-map-result (= result (resultOf (operationOf q) (data (image e)))))
  (use linearizable-reads r (frontierAtArrival q))
  (set (response q) result)
  (set (responseInstant q) (length e)))

; ==== State machines ====

(define operationIn ((e Log)) Int (ite (= (source e) NoRequest) Cluster (operationOf (source e))))
(define ticketIn ((e Log)) Int (ite (= (source e) NoRequest) NoTicket (ticketOf (source e))))
(define writeIn ((e Log) (outcome Int)) Int (ite (= outcome Executed) (operationIn e) Nobody))

(define isOpen ((s State) (x Int)) Bool (> (get (sessions s) (sessionOf x)) 0))
(define unacknowledged ((s State) (x Int)) Bool
  (>= (sequenceOf x) (get (sessions s) (sessionOf x))))

; A state machine has deleted the results that were acknowledged, and those of ended sessions.
(define kept ((s State) (x Int)) Bool (and (isOpen s x) (unacknowledged s x)))
(define savedResult ((s State) (x Int)) Int (ite (kept s x) (get (results s) x) NoResult))

(define executesTicket ((e Log) (outcome Int)) Bool
  (and (= outcome Executed) (distinct (ticketIn e) NoTicket)))

(define nextSessions ((s State) (e Log) (outcome Int)) Map
  (let ((session (sessionOf (ticketIn e))) (lowest (+ (ackedOf (source e)) 1)))
    (ite (= outcome SessionOpened) (put (sessions s) (length e) 1)
    (ite (= outcome SessionEnded) (put (sessions s) session Absent)
    (ite (and (or (= outcome Executed) (= outcome Repeated)) (distinct (ticketIn e) NoTicket)
        (> lowest (get (sessions s) session)))
      (put (sessions s) session lowest)
      (sessions s))))))

(define nextResults ((s State) (e Log) (outcome Int)) Map
  (ite (executesTicket e outcome)
    (put (results s) (ticketIn e) (resultOf (operationIn e) (data s)))
    (results s)))

(define nextData ((s State) (e Log) (outcome Int)) Map
  (effectOf (writeIn e outcome) (- (length e) 1) (data s)))

(define nextState ((s State) (e Log) (outcome Int) (keys Map)) State
  (stateOf keys (nextSessions s e outcome) (nextResults s e outcome)))

(define isFirst ((e Log)) Bool (not (prefix e frontier)))
(define takesEffect ((e Log) (outcome Int)) Bool (and (isFirst e) (= outcome Executed)))

; A state machine applies its next entry, with an outcome and a result, and then has these keys. It
; executes a ticket only if it would still have the result of an earlier execution (MACH-4).
; Go: Machine.applyEntry, sessionTable.runOnce, executor.execute.
(step Apply ((n Replica) (e Log) (outcome Int) (result Int) (keys Map))
  (guard within-commit (mayApply n e))
  (guard next-entry (extends e (applied n)))
  (guard session-open (=> (executesTicket e outcome) (isOpen (state n) (ticketIn e))))
  (guard not-acknowledged (=> (executesTicket e outcome) (unacknowledged (state n) (ticketIn e))))
  (guard first-execution
    (=> (executesTicket e outcome) (= (savedResult (state n) (ticketIn e)) NoResult)))
  (guard saved-result (=> (= outcome Repeated)
    (and (= result (savedResult (state n) (ticketIn e))) (distinct result NoResult))))
  (guard plain-map-result (=> (and (= outcome Executed) (distinct (source e) NoRequest))
    (= result (resultOf (operationIn e) (data (state n))))))
  (guard plain-map-effect (= keys (nextData (state n) e outcome)))
  (assume deterministic (= outcome (outcomeOf e)))
  (use state-machine-safety n e frontier)
  (use next-or-old n e)
  (use takes-effect-once n e)
  (use source-of e)
  (use result-of-entry n e)
  (ensure deleted-results-are-not-needed (from machines opened-sessions) (forall ((x Int))
    (=> (and (distinct (get (results (state n)) x) NoResult) (not (kept (state n) x)))
      (not (kept (nextState (state n) e outcome keys) x)))))
  (set (applied n) e)
  (set (state n) (nextState (state n) e outcome keys))
  (set (lastEntry n) e)
  (set (lastResult n) (ite (or (= outcome Executed) (= outcome Repeated)) result NoResult))
  (set (hasImage e) true)
  (set (image e) (nextState (state n) e outcome keys))
  (set frontier (ite (isFirst e) e frontier))
  (set (stateAt (+ now 1))
    (ite (isFirst e) (nextState (state n) e outcome keys) (stateAt (+ now 1))))
  (set (writeAt now) (ite (isFirst e) (writeIn e outcome) Nobody))
  (set (executor (operationIn e))
    (ite (takesEffect e outcome) (source e) (executor (operationIn e))))
  (set (effectAt (operationIn e)) (ite (takesEffect e outcome) now (effectAt (operationIn e)))))

; A state machine restarts from its disk, or installs a snapshot (MACH-2). Either has the keys, the
; sessions and the saved results of one entry.
; Go: machine.Open, Machine.Install.
(step LoadState ((n Replica) (e Log))
  (assume was-applied (hasImage e))
  (set (applied n) e)
  (set (state n) (image e)))

; ==== Invariants ====
;
; The rest of this file is the proof, and its last section has the theorems.

; ---- All state machines go through the same states ----

(invariant frontier-decided (from)
  (forall ((x Log)) (=> (prefix x frontier) (or (= x empty) (decided x)))))

(invariant machines (from images transitions)
  (forall ((n Replica)) (and
    (prefix (applied n) frontier)
    (prefix (lastEntry n) frontier)
    (= (state n) (stateAt (length (applied n)))))))

(invariant images (from machines transitions)
  (forall ((e Log))
    (=> (hasImage e) (and (prefix e frontier) (= (image e) (stateAt (length e)))))))

(invariant transitions (from machines frontier-decided)
  (forall ((x Log) (e Log)) (! (=> (and (extends e x) (prefix e frontier))
      (let ((s (stateAt (length x))) (outcome (outcomeOf e))) (and
        (= (stateAt (length e)) (nextState s e outcome (nextData s e outcome)))
        (= (writeAt (length x)) (writeIn e outcome)))))
    :pattern ((extends e x)))))

(invariant maps (from machines)
  (and
    (= (mapAt (length empty)) emptyMap)
    (forall ((i Int)) (! (ite (and (<= (length empty) i) (< i now))
        (= (mapAt (+ i 1)) (effectOf (writeAt i) i (mapAt i)))
        (= (writeAt i) Nobody))
      :pattern ((writeAt i))))))

; An ID belongs to a session only from its own entry on, so a session that has ended never returns.
(invariant opened-sessions (from machines)
  (forall ((i Int) (x Int)) (=> (< i (sessionOf x))
    (and (not (isOpen (stateAt i) x)) (= (get (results (stateAt i)) x) NoResult)))))

; ---- Requests ----

(invariant attempts (from calls)
  (forall ((o Int) (q Int)) (=> (attempt o q) (and
    (> q 0) (= (operationOf q) o) (called o)
    (=> (distinct (ticketOf q) NoTicket) (= (holder (ticketOf q)) o))
    (=> (failed o) (rejected q))))))

(invariant calls (from machines)
  (forall ((o Int)) (=> (called o) (and (> o 0) (<= (calledAt o) now)))))

(define open ((o Int) (q Int)) Bool (and (attempt o q) (isWrite o) (not (rejected q))))

; The requests of a write that may take effect all have its ticket, unless there is only one.
(invariant one-ticket (from)
  (forall ((o Int) (q Int)) (=> (open o q) (= (ticketOf q) (ticket o)))))

(invariant one-request (from one-ticket)
  (forall ((o Int) (p Int) (q Int))
    (=> (and (open o p) (open o q) (= (ticket o) NoTicket)) (= p q))))

(invariant arrivals (from attempts calls frontier-decided)
  (forall ((q Int)) (=> (received q) (let ((x (frontierAtArrival q))) (and
    (sent q)
    (<= (calledAt (operationOf q)) (length x))
    (or (= x empty) (and (decided x) (<= (decidedAt x) (arrival q)))))))))

(invariant proposals (from sources arrivals attempts)
  (forall ((q Int)) (and
    (=> (distinct (proposal q) empty)
      (and (= (source (proposal q)) q) (> q 0) (not (executed q))))
    (=> (or (distinct (proposal q) empty) (executed q))
      (and (received q) (not (rejected q)) (isWrite (operationOf q)))))))

; An entry that may still be applied is its request's proposal.
(invariant sources (from machines proposals)
  (forall ((e Log)) (=> (distinct (source e) NoRequest) (and
    (received (source e))
    (distinct e empty)
    (=> (> (length e) now) (= (proposal (source e)) e))))))

; ---- Effects ----

(define tookEffect ((o Int)) Bool (distinct (executor o) NoRequest))
(define effectResult ((o Int)) Int (resultOf o (mapAt (effectAt o))))

(invariant writes (from)
  (forall ((i Int)) (! (=> (> (writeAt i) 0)
      (and (tookEffect (writeAt i)) (= (effectAt (writeAt i)) i)))
    :pattern ((writeAt i)))))

(invariant effects (from sources arrivals attempts calls)
  (forall ((o Int)) (=> (tookEffect o) (and
    (called o)
    (<= (calledAt o) (effectAt o))
    (< (effectAt o) now)
    (= (writeAt (effectAt o)) o)))))

; The request that has taken effect cannot be rejected.
(invariant executors (from machines sources proposals)
  (forall ((o Int)) (=> (tookEffect o) (let ((q (executor o))) (and
    (= (operationOf q) o)
    (or (executed q) (and
      (distinct (proposal q) empty)
      (prefix (proposal q) frontier)
      (= (outcomeOf (proposal q)) Executed))))))))

(invariant results-are-saved (from machines)
  (forall ((o Int)) (=> (and (tookEffect o) (distinct (ticketOf (executor o)) NoTicket))
    (distinct (get (results (stateAt now)) (ticketOf (executor o))) NoResult))))

; ---- Results ----

(invariant saved-results (from effects calls)
  (forall ((i Int) (x Int)) (let ((saved (get (results (stateAt i)) x)))
    (=> (distinct saved NoResult)
      (and (distinct x NoTicket) (tookEffect (holder x)) (= saved (effectResult (holder x))))))))

(define isResult ((q Int) (result Int)) Bool
  (and (received q) (tookEffect (operationOf q)) (= result (effectResult (operationOf q)))))

(invariant last-results (from machines frontier-decided effects calls)
  (forall ((n Replica)) (let ((q (source (lastEntry n))))
    (=> (and (distinct (lastResult n) NoResult) (distinct q NoRequest))
      (isResult q (lastResult n))))))

(invariant answers (from machines frontier-decided effects calls last-results proposals)
  (forall ((q Int)) (=> (distinct (answer q) NoResult) (isResult q (answer q)))))

; The plain map gives operation o this result at time i, which is between the call and the time end.
; If o is a write, the next tick is its own, and happens by that time too.
(define linearizedAt ((o Int) (result Int) (i Int) (end Int)) Bool (and
  (<= (calledAt o) i end)
  (= result (resultOf o (mapAt i)))
  (=> (isWrite o) (and (< i end) (= (writeAt i) o)))))

(invariant responses (from answers effects arrivals attempts images)
  (forall ((q Int)) (=> (distinct (response q) NoResult)
    (and (called (operationOf q))
      (linearizedAt (operationOf q) (response q) (responseInstant q) now)))))

(invariant returns (from responses attempts)
  (forall ((o Int)) (=> (distinct (returned o) NoResult) (and
    (called o)
    (<= (returnedAt o) now)
    (linearizedAt o (returned o) (instant o) (returnedAt o))))))

; ==== Lemmas ====

(define mayApplyNext ((n Replica) (e Log)) Bool (and (mayApply n e) (extends e (applied n))))

; The next entry of a state machine has been applied before, or is the one after the frontier.
(lemma next-or-old ((n Replica) (e Log)) (from machines frontier-decided)
  (use state-machine-safety n e frontier)
  (=> (mayApplyNext n e) (ite (isFirst e)
    (and (= (applied n) frontier) (= (length e) (+ now 1)) (= (state n) (stateAt now)))
    (<= (length e) now))))

(lemma executor-of ((o Int)) (from executors proposals arrivals)
  (=> (tookEffect o) (open o (executor o))))

; A write that is new to the state machine has not taken effect through any request.
(lemma takes-effect-once ((n Replica) (e Log))
  (from sources proposals arrivals executors one-ticket one-request results-are-saved)
  (use next-or-old n e) (use executor-of (operationIn e))
  (=> (and (mayApplyNext n e) (isFirst e) (distinct (source e) NoRequest)
      (or (= (ticketIn e) NoTicket) (= (get (results (state n)) (ticketIn e)) NoResult)))
    (not (tookEffect (operationIn e)))))

(lemma source-of ((e Log)) (from sources arrivals attempts calls)
  (=> (distinct (source e) NoRequest) (and
    (received (source e))
    (> (operationIn e) 0)
    (=> (distinct (ticketIn e) NoTicket) (= (holder (ticketIn e)) (operationIn e))))))

; A state machine that executes an old entry, or finds a saved result, has the result of the write.
(lemma result-of-entry ((n Replica) (e Log)) (from machines transitions writes saved-results)
  (use source-of e)
  (=> (and (extends e (applied n)) (distinct (source e) NoRequest))
    (let ((saved (savedResult (state n) (ticketIn e)))) (and
      (=> (distinct saved NoResult) (isResult (source e) saved))
      (=> (and (not (isFirst e)) (= (outcomeOf e) Executed))
        (isResult (source e) (resultOf (operationIn e) (data (state n)))))))))

; ==== Theorems ====
;
; They hold in every reachable state.

; There is one plain map. It begins empty, and changes only at a tick, by the write of that tick.
(theorem one-map ((i Int)) (from maps)
  (and
    (= (mapAt (length empty)) emptyMap)
    (=> (and (<= (length empty) i) (< i now))
      (= (mapAt (+ i 1)) (effectOf (writeAt i) i (mapAt i))))))

; An operation that has returned took effect at one instant between its call and its return, with
; the result that the plain map gave at that instant.
(theorem linearizability ((o Int)) (from returns)
  (=> (distinct (returned o) NoResult) (and
    (<= (calledAt o) (instant o) (returnedAt o))
    (= (returned o) (resultOf o (mapAt (instant o))))
    (=> (isWrite o) (and (= (writeAt (instant o)) o) (< (instant o) (returnedAt o)))))))

; However often a write is retried, and whether or not it returns, it takes effect at most once, and
; only after its call.
(theorem at-most-once ((o Int) (i Int) (j Int)) (from writes effects)
  (=> (and (> o 0) (= (writeAt i) o) (= (writeAt j) o))
    (and (= i j) (called o) (<= (calledAt o) i))))

; A write that was reported as not applied has not taken effect, and never will.
(theorem failed-writes-have-no-effect ((o Int) (i Int)) (from writes attempts)
  (use executor-of o)
  (=> (and (> o 0) (failed o)) (distinct (writeAt i) o)))
