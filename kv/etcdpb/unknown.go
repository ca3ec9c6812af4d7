package etcdpb

// DropUnknown removes the fields that this version does not know from the client's request in a
// command. Otherwise they would reach the log, and a later version that knows them would apply the
// entry differently.
func (c *Command) DropUnknown() {
	switch {
	case c.Op != nil:
		c.Op.dropUnknown()
	case c.Compact != nil:
		c.Compact.unknownFields = nil
	case c.Grant != nil:
		c.Grant.unknownFields = nil
	case c.Revoke != nil:
		c.Revoke.unknownFields = nil
	}
}

func (op *RequestOp) dropUnknown() {
	op.unknownFields = nil
	switch {
	case op.RequestRange != nil:
		op.RequestRange.unknownFields = nil
	case op.RequestPut != nil:
		op.RequestPut.unknownFields = nil
	case op.RequestDeleteRange != nil:
		op.RequestDeleteRange.unknownFields = nil
	case op.RequestTxn != nil:
		txn := op.RequestTxn
		txn.unknownFields = nil
		for _, c := range txn.Compare {
			c.unknownFields = nil
		}
		for _, branch := range [][]*RequestOp{txn.Success, txn.Failure} {
			for _, nested := range branch {
				nested.dropUnknown()
			}
		}
	}
}
