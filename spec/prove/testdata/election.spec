; Each node votes once, and a candidate with the votes of a quorum leads.
(sort Node) (sort Quorum)
(function member (Node Quorum) Bool)
(axiom quorums-overlap (forall ((p Quorum) (q Quorum))
  (exists ((n Node)) (and (member n p) (member n q)))))

(var voted ((n Node) (c Node)) Bool false)
(var leader ((c Node)) Bool false)
(ghost voters ((c Node) (q Quorum)) Bool false)

(step Vote ((n Node) (c Node))
  (guard first-vote (not (exists ((d Node)) (voted n d))))
  (set (voted n c) true))

(step Lead ((c Node) (q Quorum))
  (guard has-votes (forall ((n Node)) (=> (member n q) (voted n c))))
  (set (leader c) true)
  (set (voters c q) true))

(invariant one-vote (from) (forall ((n Node) (c Node) (d Node))
  (=> (and (voted n c) (voted n d)) (= c d))))
(invariant has-voters (from) (forall ((c Node))
  (=> (leader c) (exists ((q Quorum)) (voters c q)))))
(invariant voters-voted (from) (forall ((c Node) (q Quorum) (n Node))
  (=> (and (voters c q) (member n q)) (voted n c))))

(theorem one-leader ((c Node) (d Node))
  (=> (and (leader c) (leader d)) (= c d)))
