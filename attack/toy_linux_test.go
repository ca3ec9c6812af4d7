package attack_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/adler32"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// toy keeps sets in a file of records, which it rewrites when it starts and after a number of
// inserts. It exits after any error. It is correct unless it is given one of the bugs.
type toy struct {
	bug, name string
	file      *os.File
	// elements has a key and an element for each insert.
	elements []string
}

// recordBytes is more than a sector, so that a record can be torn.
const recordBytes = 1000

func record(element string) []byte {
	return fmt.Appendf(nil, "%08x%*s", adler32.Checksum([]byte(element)), recordBytes-8, element)
}

// serve answers requests. A request is a line with a key and, to insert it, an element. The
// response is a line with the elements of a read.
func serve(address, bug string) error {
	s := &toy{bug: bug, name: "sets"}
	if bug == "keeps-data-elsewhere" {
		s.name = "../sets"
	}
	if err := s.identify(); err != nil {
		return err
	}
	if err := s.recover(); err != nil {
		return err
	}
	recovered, started := len(s.elements) > 0, time.Now().Round(0)
	l, err := net.Listen("tcp", address)
	for err == nil {
		var c net.Conn
		if c, err = l.Accept(); err != nil {
			break
		}
		request, _ := bufio.NewReader(c).ReadString('\n')
		if bug == "expires-by-the-wall-clock" && time.Since(started) > 24*time.Hour {
			s.elements = nil
		}
		switch words := strings.Fields(request); {
		case len(words) == 1:
			for _, e := range s.elements {
				if key, element, _ := strings.Cut(e, " "); key == words[0] {
					fmt.Fprint(c, element, " ")
				}
			}
			fmt.Fprintln(c)
		case len(words) == 2 && !(bug == "is-read-only-after-a-restart" && recovered):
			if err = s.insert(strings.TrimSpace(request)); err == nil {
				fmt.Fprintln(c)
			}
		}
		c.Close()
	}
	return err
}

// identify writes the file node-id in the first start, and checks it in each one.
func (s *toy) identify() error {
	const id, name = "0123456789", "node-id"
	if s.bug != "never-syncs-its-id" && s.bug != "writes-its-id-in-place" {
		return nil
	}
	if file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
		for i := range id {
			// Each byte is another chance for a crash, however slow the machine is.
			part := fmt.Sprintf("%s.%c", name, 'a'+i)
			_, err = file.WriteString(id[i : i+1])
			if err := errors.Join(err, os.WriteFile(part, nil, 0o600), os.Remove(part)); err != nil {
				return err
			}
		}
		if s.bug != "never-syncs-its-id" {
			return file.Sync()
		}
	}
	if stored, _ := os.ReadFile(name); string(stored) != id {
		return fmt.Errorf("fatal: the node ID is damaged: %q", stored)
	}
	return nil
}

func (s *toy) recover() (err error) {
	data, _ := os.ReadFile(s.name)
	for ; len(data) >= recordBytes; data = data[recordBytes:] {
		element := strings.TrimSpace(string(data[8:recordBytes]))
		if !bytes.Equal(data[:recordBytes], record(element)) {
			if s.bug == "refuses-a-torn-record" {
				return fmt.Errorf("%s is damaged", s.name)
			}
			break
		}
		s.elements = append(s.elements, element)
	}
	if s.bug != "trusts-the-page-cache" || len(s.elements) == 0 {
		return s.rewrite()
	}
	if s.file, err = os.OpenFile(s.name, os.O_WRONLY|os.O_APPEND, 0); err != nil {
		return err
	}
	return s.file.Truncate(int64(len(s.elements) * recordBytes))
}

func (s *toy) rewrite() (err error) {
	temporary := s.name + ".new"
	if s.bug == "rewrites-in-place" {
		temporary = s.name
	}
	s.file.Close()
	if s.file, err = os.Create(temporary); err != nil {
		return err
	}
	var data []byte
	for _, e := range s.elements {
		data = append(data, record(e)...)
	}
	if _, err = s.file.Write(data); err == nil && s.bug != "renames-before-it-syncs" {
		err = s.file.Sync()
	}
	if err == nil && temporary != s.name {
		err = os.Rename(temporary, s.name)
	}
	if err != nil {
		return err
	}
	if s.bug == "never-syncs-the-directory" {
		// On ext4 this saves the rename too. A read may come before the sync of the next insert.
		return s.file.Sync()
	}
	dir, err := os.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (s *toy) insert(element string) (err error) {
	// A rewrite would repair what these bugs have done, and draw the crashes away from the appends.
	appendsOnly := s.bug == "never-syncs" || s.bug == "trusts-the-page-cache" || strings.HasPrefix(s.bug, "ignores")
	if len(s.elements)%20 == 19 && !appendsOnly {
		if err := s.rewrite(); err != nil {
			return err
		}
	}
	s.elements = append(s.elements, element)
	if s.bug == "ignores-a-short-write" {
		_, err = unix.Write(int(s.file.Fd()), record(element))
	} else {
		_, err = s.file.Write(record(element))
	}
	switch {
	case err != nil || s.bug == "never-syncs":
	case s.bug == "replies-before-it-syncs":
		go s.file.Sync()
	case s.bug == "ignores-a-failed-sync":
		_ = s.file.Sync()
	default:
		err = s.file.Sync()
	}
	return err
}

func TestTheBugsOfAToyServerAreFound(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	crashes := []attack.Fault{{Kind: "kill"}, {Kind: "power-loss"}}
	// Only a kill leaves unsynced data in the page cache for the next start.
	mostlyKills := []attack.Fault{{Kind: "power-loss", For: 10 * time.Millisecond}, {Kind: "kill"}, {Kind: "kill"}}
	slots := make(chan struct{}, 4) // The runs mostly wait, so more than -parallel of them can share the machine.
	var all sync.WaitGroup
	for _, c := range []struct {
		bug, filesystem string
		faults          []attack.Fault
		want            verdict.Outcome
		says            string
	}{
		{"none", "posix", crashes, verdict.Pass, ""},
		{"none", "posix", []attack.Fault{{Kind: "sync-error"}, {Kind: "full-disk"}, {Kind: "clock"}}, verdict.Pass, ""},
		{"none", "", []attack.Fault{{Kind: "slow-sync"}, {Kind: "hang-sync"}, {Kind: "throttle"}}, verdict.Pass, ""},
		{"never-syncs-the-directory", "ext4", crashes, verdict.Pass, ""},
		{"never-syncs-the-directory", "posix", crashes, verdict.Violated, "were lost"},
		{"replies-before-it-syncs", "", crashes, verdict.Violated, "lost"},
		{"renames-before-it-syncs", "", crashes, verdict.Violated, "were lost"},
		{"rewrites-in-place", "", crashes[:1], verdict.Violated, "were lost"},
		{"refuses-a-torn-record", "", crashes[1:], verdict.Violated, "sets is damaged"},
		{"refuses-a-torn-record", "untorn", crashes[1:], verdict.Pass, ""},
		{"trusts-the-page-cache", "", mostlyKills, verdict.Violated, "read by a client and then lost"},
		{"ignores-a-failed-sync", "", []attack.Fault{{Kind: "sync-error"}}, verdict.Violated, "lost"},
		{"ignores-a-short-write", "", []attack.Fault{{Kind: "full-disk"}}, verdict.Violated, "were lost"},
		{"expires-by-the-wall-clock", "", []attack.Fault{{Kind: "clock", Offset: 48 * time.Hour}}, verdict.Violated, "were lost"},
		{"is-read-only-after-a-restart", "", crashes[:1], verdict.Unknown, "did not accept a write"},
		{"keeps-data-elsewhere", "", crashes[1:], verdict.Vacuous, "sets looks like data"},
	} {
		if race.Enabled && c.bug != "none" {
			continue // The controls run the same code.
		}
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(c.bug, func(t *testing.T) {
				test := setServer(t, c.bug)
				test.Faults, test.Filesystem, test.Quiet, test.Rate = c.faults, c.filesystem, 300*time.Millisecond, 200
				if c.want == verdict.Unknown {
					test.Ready = 10 * time.Second
				}
				conclusive(t, test, c.want, c.says)
			})
		})
	}
	all.Wait()
}
