package client

import (
	"cmp"
	"context"
)

// deleteStep is the number of keys that DeleteRange deletes at a time.
const deleteStep = 1000

// DeleteRange deletes the keys that the Prefix, From and To of keys select, and returns their
// number. It needs permission to read and write the range.
//
// It deletes the keys in steps, in ascending order. Other clients may see a part of them deleted,
// and keys that are inserted meanwhile may remain. After an error, it is safe to call it again.
func (c *Client) DeleteRange(ctx context.Context, keys ListSpec) (deleted int, err error) {
	step := ListSpec{
		Prefix: keys.Prefix, From: keys.From, To: keys.To,
		Limit: min(cmp.Or(c.cfg.MaxItems, deleteStep), deleteStep), KeysOnly: true, Relaxed: true,
	}
	for {
		listed, err := c.List(ctx, step)
		if err != nil || len(listed.Pairs) == 0 {
			return deleted, err
		}
		items := make([]Item, len(listed.Pairs))
		for i, p := range listed.Pairs {
			items[i] = Item{Kind: KindDelete, Key: p.Key}
		}
		results, err := c.MultiPut(ctx, items)
		for i := range results {
			if results[i].Found {
				deleted++
			}
		}
		if err != nil || !listed.More {
			return deleted, err
		}
		step.From = After(items[len(items)-1].Key)
	}
}
