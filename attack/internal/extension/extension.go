package extension

import (
	"context"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/engine"
)

// Extension changes how a test is executed. Each field may be left out.
type Extension struct {
	// Machines, if it is not nil, runs the nodes in place of this machine.
	Machines cluster.Machines
	// Setup is treated like a command of Test.Setup.
	Setup func(context.Context, driver.Env) error
	// Dir is the directory of the run, which exists. By default a new one is created.
	Dir string
	// Configure is called just before the engine runs.
	Configure func(*engine.Config)
}

type key struct{}

// With returns a context with which attack.Execute uses an extension.
func With(ctx context.Context, e Extension) context.Context { return context.WithValue(ctx, key{}, e) }

// From returns the extension of a context, or the zero value.
func From(ctx context.Context) Extension {
	e, _ := ctx.Value(key{}).(Extension)
	return e
}
