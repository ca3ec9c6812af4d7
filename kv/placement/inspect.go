package placement

import "github.com/holdfastdb/holdfast/kv/env"

// LastStep returns when Step was last called, or when the driver was created.
func (d *Driver) LastStep() env.Instant { return d.stepped }
