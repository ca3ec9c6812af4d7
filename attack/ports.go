package attack

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/template"
)

// numberSeparator stands between the name of a port and its number in Test.Ports.
const numberSeparator = "="

// portNames returns the names of the ports, in the order of the test.
func (t *Test) portNames() []string {
	names := make([]string, len(t.Ports))
	for i, port := range t.Ports {
		names[i], _, _ = strings.Cut(port, numberSeparator)
	}
	return names
}

// portNumbers returns the numbers that the test gives to its ports.
func (t *Test) portNumbers() map[string]uint16 {
	numbers := map[string]uint16{}
	for _, port := range t.Ports {
		if name, text, given := strings.Cut(port, numberSeparator); given {
			numbers[name] = parsePort(text)
		}
	}
	return numbers
}

// parsePort returns 0 unless the text is the number of a port.
func parsePort(text string) uint16 {
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(number)
}

var portName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]{0,31}$`)

func (t *Test) validatePorts() error {
	if len(t.Ports) > maxPorts {
		return driver.Settingf("ports", "a node can have %d named ports, got %d", maxPorts, len(t.Ports))
	}
	names, numbers := t.portNames(), t.portNumbers()
	for i, name := range names {
		var err error
		switch number, given := numbers[name]; {
		case !portName.MatchString(name):
			err = fmt.Errorf("%.40q is not a name: write names with their numbers, as in {client: 6379}, "+
				"or only names such as [client, peer], and use {client.port} in commands", name)
		case slices.Contains(template.Reserved(), name):
			err = fmt.Errorf("{%s} has another meaning: choose a different name", name)
		case slices.Contains(names[:i], name):
			err = fmt.Errorf("the port %s is listed twice", name)
		case given && number == 0:
			err = fmt.Errorf("the number of the port %s must be between 1 and 65535", name)
		case given && t.Network != cluster.Hosts:
			err = errors.New("ports with numbers need `network: hosts`, since the other networks have one address for all nodes")
		}
		if err != nil {
			return driver.Within(err, "ports", strconv.Itoa(i))
		}
	}
	return nil
}

func (t *Test) validatePortRange() error {
	ports, err := cluster.ParsePortRange(t.PortRange)
	needed := t.Nodes * len(t.Ports)
	switch t.Network {
	case cluster.Hosts:
		needed = len(t.Ports)
	case cluster.Proxy:
		needed *= 2
	}
	if err == nil && ports.Len() < needed {
		err = fmt.Errorf("the nodes need %d ports, but %v has only %d", needed, ports, ports.Len())
	}
	return driver.Within(err, "port-range")
}

// validatePortsAreUsed finds the server that would listen on its default port.
func (t *Test) validatePortsAreUsed() error {
	for _, name := range t.portNames() {
		if t.portNumbers()[name] == 0 && !t.mentions("{"+name+"}") && !t.mentions("{"+name+".") {
			return driver.Settingf("start", "the run chooses the ports, so tell the server to listen on {%[1]s} or {%[1]s.port}, "+
				"or give the server's own number, as in `ports: {%[1]s: 6379}`", name)
		}
	}
	return nil
}
