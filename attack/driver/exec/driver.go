package exec

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
	"github.com/holdfastdb/holdfast/attack/process"
)

// Driver runs one program for each client.
type Driver struct {
	// Port is the name of the port whose address the program receives. The default is the first.
	Port string `yaml:"port"`
	// Command is the shell command that starts the program. It may have placeholders.
	Command string `yaml:"command"`
	// Failed lists error codes that are definite, in addition to those of the protocol.
	Failed []int `yaml:"failed"`
}

// Validate implements driver.Validator.
func (d *Driver) Validate(ports []string, kinds []driver.Kind) error {
	if strings.TrimSpace(d.Command) == "" {
		return driver.Settingf("command", "the driver exec needs a command, such as: python3 client.py")
	}
	if slices.Contains(d.Failed, wire.CodeTimeout) || slices.Contains(d.Failed, wire.CodeCrash) {
		return driver.Settingf("failed", "the codes 0 and 13 mean that the outcome is unknown: use a code from 1000 up")
	}
	if err := driver.CheckPort(d.Port, ports); err != nil {
		return err
	}
	return driver.CheckKinds("exec", kinds)
}

// Open implements driver.Driver. It starts the program, but does not wait for its reply to init.
func (d *Driver) Open(ctx context.Context, env driver.Env) (driver.Client, error) {
	if err := d.Validate(env.Ports, nil); err != nil {
		return nil, err
	}
	command, err := env.Command(d.Command)
	if err != nil {
		return nil, driver.Within(err, "command")
	}
	c := &client{settings: d, env: env, command: command, network: process.NetworkFrom(ctx)}
	if err := c.start(); err != nil {
		return nil, err
	}
	return c, nil
}
