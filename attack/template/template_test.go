package template

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func threeNodes() *Scope {
	s := &Scope{Here: "/tests"}
	for id := 1; id <= 3; id++ {
		s.Nodes = append(s.Nodes, Node{Dir: fmt.Sprintf("/data/%d", id), Ports: map[string]Port{
			"peer": {Listen: fmt.Sprintf("127.0.0.1:10%d", id), Public: fmt.Sprintf("127.0.0.1:20%d", id)},
		}})
	}
	return s
}

// TEMPLATE-1
func TestPlaceholdersExpand(t *testing.T) {
	for text, want := range map[string]string{
		`{id} of {nodes} in {dir} from {here}`:             "2 of 3 in /data/2 from /tests",
		`{peer} {peer.public} {peer.host} {peer.port}`:     "127.0.0.1:202 127.0.0.1:202 127.0.0.1 202",
		`{peer.listen} {peer.listen.port}`:                 "127.0.0.1:102 102",
		`{each "n{id}={peer.port}"}`:                       "n1=201,n2=202,n3=203",
		`{others "\"{id}\"" " "}`:                          `"1" "3"`,
		`{each "{id}" "\n"}`:                               "1\n2\n3",
		`[{first "a"}] [{rest "of {on 1 \"{peer}\"}"}]`:    "[] [of 127.0.0.1:201]",
		`${HOME} {{id}} {"a": {"b": 1}} x {dir: {dir}} {}`: `${HOME} {id} {"a": {"b": 1}} x {dir: /data/2} {}`,
		`cluster {routes: [{others "{id}"}]}`:              "cluster {routes: [1,3]}",
	} {
		got, err := threeNodes().Text(text, 2)
		require.NoError(t, err, text)
		require.Equal(t, want, got)
	}
}

func TestMistakesSayWhatToWrite(t *testing.T) {
	for text, want := range map[string]string{
		`{pear}`:              "did you mean {peer}?",
		`{each "{peer.prt}"}`: "did you mean {peer.port}?",
		`awk '{print}'`:       "write {{print}} to keep the braces",
		`{each "{id}}`:        `write {each "text"}`,
		`{on "x"}`:            `write {on 1 "text"}`,
		`{on 4 "x"}`:          "there is no node 4",
	} {
		_, err := threeNodes().Text(text, 1)
		require.ErrorContains(t, err, want)
	}
}

// TEMPLATE-2, checked with a real shell.
func TestAValueStaysOneWordInAnyQuotes(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("there is no sh")
	}
	s := threeNodes()
	s.Nodes[0].Dir = "/my dir/it's \"$HOME\" `false` \\ * #;\n"
	command, err := s.Command("# don't\n"+`printf '[%s]' {dir} "{dir}" '{dir}' x\"{dir} {on 1 "'{dir}'"} `+
		`"$(printf %s {dir} "{dir}" $((1+(2))) '{dir}' .)({dir})"`, 1)
	require.NoError(t, err)
	out, err := exec.Command("sh", "-c", command).Output()
	require.NoError(t, err)
	require.Equal(t, strings.ReplaceAll(`[D][D][D][x"D][D][DD3D.(D)]`, "D", s.Nodes[0].Dir), string(out))
}

// TEMPLATE-3
func TestNestedRepetitionsAreBounded(t *testing.T) {
	s, text := &Scope{Nodes: make([]Node, 32)}, "x"
	for range 8 {
		text = fmt.Sprintf("{each %q}", text)
	}
	_, err := s.Text(text, 1)
	require.ErrorContains(t, err, "too long")
}
