package workload

// Prolonger is a driver that can keep the cluster busy after its planned work, while healing is
// postponed (plan.Plan.Overtime).
type Prolonger interface {
	// Prolong starts a little more work. It is called several times per election timeout.
	Prolong()
}

// Prolong starts a little more work than the plan has.
func (r *Run) Prolong() {
	for d := range Drivers[Prolonger](r) {
		d.Prolong()
	}
}
