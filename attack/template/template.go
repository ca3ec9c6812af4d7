package template

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/suggest"
)

// The bounds of an expansion (TEMPLATE-3).
const (
	maxBytes        = 4 << 20
	maxPlaceholders = 100_000
)

// Scope has the values of the placeholders.
type Scope struct {
	// Here is the directory of the test.
	Here string
	// Nodes are the nodes, in the order of their IDs, which count from 1.
	Nodes []Node
	// Start is the start of a node for which a command is expanded, if any.
	Start Start
}

// Start tells the very first start of a node from the later ones.
type Start int

// The zero Start is for texts that do not start a node.
const (
	FirstStart Start = iota + 1
	Restart
)

// Node has the values of one node.
type Node struct {
	Dir string
	// Host and IP are empty unless the node has an address of its own.
	Host, IP string
	Ports    map[string]Port
}

// Port has the addresses of a port, as host:port.
type Port struct{ Listen, Public string }

// Reserved returns the names that a port cannot have.
func Reserved() []string {
	return []string{"id", "dir", "nodes", "here", "each", "others", "on", "first", "rest"}
}

// Text expands a template for a node.
func (s *Scope) Text(template string, id int) (string, error) { return s.expand(template, id, false) }

// Command expands the template of a shell command for a node (TEMPLATE-2).
func (s *Scope) Command(template string, id int) (string, error) { return s.expand(template, id, true) }

func (s *Scope) expand(template string, id int, shell bool) (string, error) {
	e := &expansion{scope: s, shell: shell}
	if err := e.expand(template, id); err != nil {
		return "", err
	}
	return e.out.String(), nil
}

// Error is a mistake in a placeholder.
type Error struct {
	// Placeholder is the beginning of the placeholder as it was written, for finding its line.
	Placeholder string
	Err         error
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }

const (
	name   = `[A-Za-z][A-Za-z0-9_-]*(?:\.[A-Za-z]+)*`
	quoted = `"(?:[^"\\]|\\.)*"`
)

var (
	// placeholder matches, in this order: an escaped name, a shell variable, a name, and the
	// beginning of a function.
	placeholder = regexp.MustCompile(`\{(\{` + name + `\})\}|\$\{|\{(` + name + `)\}|\{(each|others|on|first|rest|once|again)\s+["0-9]`)
	function    = regexp.MustCompile(`(?s)^\{[a-z]+\s+(?:([0-9]{1,9})\s+)?(` + quoted + `)(?:\s+(` + quoted + `))?\s*\}`)
	unescape    = strings.NewReplacer(`\"`, `"`, `\\`, `\`, `\n`, "\n")
)

type expansion struct {
	scope        *Scope
	shell        bool
	out          strings.Builder
	quoting      quoting
	placeholders int
}

func (e *expansion) write(text string) {
	e.out.WriteString(text)
	e.quoting.follow(text)
}

func (e *expansion) expand(template string, id int) error {
	for {
		e.placeholders++
		if e.placeholders > maxPlaceholders || e.out.Len() > maxBytes {
			return errors.New("the expanded text is too long")
		}
		m := placeholder.FindStringSubmatchIndex(template)
		if m == nil {
			e.write(template)
			return nil
		}
		e.write(template[:m[0]])
		match, end := template[m[0]:m[1]], m[1]
		var err error
		switch {
		case m[2] >= 0:
			e.write(template[m[2]:m[3]])
		case m[4] >= 0:
			err = e.variable(template[m[4]:m[5]], id)
		case m[6] >= 0:
			var length int
			length, err = e.call(template[m[6]:m[7]], template[m[0]:], id)
			end = m[0] + length
		default:
			e.write(match)
		}
		if _, placed := errors.AsType[*Error](err); placed {
			return err
		} else if err != nil {
			return &Error{Placeholder: match, Err: err}
		}
		template = template[end:]
	}
}

func (e *expansion) variable(name string, id int) error {
	values := e.scope.values(id)
	value, ok := values[name]
	if !ok && (name == "host" || name == "ip") {
		return fmt.Errorf("{%s} needs nodes that are hosts: give the ports their numbers, as in `ports: {client: 6379}`, or set `network: hosts`", name)
	}
	if !ok {
		if closest := suggest.Closest(name, slices.Sorted(maps.Keys(values))); closest != "" {
			return fmt.Errorf("unknown placeholder {%s}: did you mean {%s}?", name, closest)
		}
		return fmt.Errorf("unknown placeholder {%.64[1]s}: add it to ports if it is a port, or write {{%.64[1]s}} to keep the braces", name)
	}
	if e.shell {
		value = e.quoting.protect(value)
	}
	e.write(value)
	return nil
}

func (s *Scope) values(id int) map[string]string {
	node := &s.Nodes[id-1]
	values := map[string]string{"id": strconv.Itoa(id), "dir": node.Dir, "nodes": strconv.Itoa(len(s.Nodes)), "here": s.Here}
	if node.Host != "" {
		values["host"] = node.Host
		values["ip"] = node.IP
	}
	for name, port := range node.Ports {
		for prefix, address := range map[string]string{name: port.Public, name + ".public": port.Public, name + ".listen": port.Listen} {
			values[prefix] = address
			values[prefix+".host"], values[prefix+".port"], _ = net.SplitHostPort(address)
		}
	}
	return values
}

// call expands the function at the beginning of text, and returns its length.
func (e *expansion) call(name, text string, id int) (int, error) {
	m := function.FindStringSubmatch(text)
	joins := name == "each" || name == "others"
	if m == nil || (m[1] != "") != (name == "on") || m[3] != "" && !joins {
		form := name
		if name == "on" {
			form = "on 1"
		}
		return 0, fmt.Errorf(`malformed placeholder: write {%s "text"}, with \" for a quote inside the text`, form)
	}
	body, separator := unescape.Replace(m[2][1:len(m[2])-1]), ","
	if m[3] != "" {
		separator = unescape.Replace(m[3][1 : len(m[3])-1])
	}
	var ids []int
	switch on, _ := strconv.Atoi(m[1]); {
	case joins:
		for other := 1; other <= len(e.scope.Nodes); other++ {
			if name == "each" || other != id {
				ids = append(ids, other)
			}
		}
	case name == "on" && (on < 1 || on > len(e.scope.Nodes)):
		return 0, fmt.Errorf("there is no node %d: the IDs are 1 to %d", on, len(e.scope.Nodes))
	case name == "on":
		ids = []int{on}
	case name == "once" || name == "again":
		if e.scope.Start == 0 {
			return 0, fmt.Errorf("{%s …} chooses between the starts of a node, so it works only in start", name)
		}
		if (name == "once") == (e.scope.Start == FirstStart) {
			ids = []int{id}
		}
	case (name == "first") == (id == 1):
		ids = []int{id}
	}
	for i, id := range ids {
		if i > 0 {
			e.write(separator)
		}
		if err := e.expand(body, id); err != nil {
			return 0, err
		}
	}
	return len(m[0]), nil
}
