package redis

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// CanSpoil implements driver.Spoiler.
func (c *client) CanSpoil(driver.Kind) bool { return !c.noMulti }

// Spoil implements driver.Spoiler. It queues the write in a transaction, together with a malformed
// command, and in turn lets EXEC fail or discards the transaction.
func (c *client) Spoil(ctx context.Context, op driver.Op) error {
	c.spoiled++
	_, err := c.onServer(ctx, op, func(server *conn) (driver.Result, error) { return driver.Result{}, c.abort(ctx, server, op) })
	return err
}

func (c *client) abort(ctx context.Context, server *conn, op driver.Op) error {
	if _, err := server.call(ctx, typeStatus, "MULTI"); err != nil {
		_, c.noMulti = errors.AsType[*driver.FatalError](err)
		server.close()
		return driver.Failed(errors.New(err.Error()), driver.NotSent) // Other workloads need no MULTI, so this is not fatal.
	}
	var commands []command
	if op.Kind != driver.Txn {
		commands = append(commands, c.writeCommand(op))
	}
	for _, step := range op.Steps {
		commands = append(commands, c.stepCommands(step)...)
	}
	queued, err := server.exchange(ctx, append(commands, command{"GET"})...)
	if err != nil {
		return err
	}
	// A server that notices a malformed command only when it executes it need not abort anything.
	end := "DISCARD"
	if queued[len(commands)].kind == typeError && c.spoiled%2 == 0 {
		end = "EXEC"
	}
	replies, err := server.exchange(ctx, command{end})
	switch {
	case err != nil:
		return err
	case end == "DISCARD" && replies[0].kind == typeError:
		server.close() // That ends the transaction too.
	case end == "EXEC" && replies[0].kind == typeArray && !replies[0].null:
		return nil
	}
	return driver.Failed(errors.New(end+": "+serverError(replies[0].text).Error()), "Redis does not execute a transaction that is discarded or aborted")
}
