package keyspace

// SetBatchSize lets the model's small keyspaces take several batches.
func (c *Contents) SetBatchSize(n int) { c.batchSize = n }
