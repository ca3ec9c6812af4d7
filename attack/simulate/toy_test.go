package simulate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
	httpdriver "github.com/holdfastdb/holdfast/attack/driver/http"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/internal/schedule"
)

// toy is a counter in the files of node 1, to which the other nodes pass their requests on.
type toy struct {
	// noSync acknowledges what is only in the page cache. racy reads and writes in two critical
	// sections.
	noSync, racy bool
	// starting is called at each start, and serving for each request that node 1 gets.
	starting func(Node)
	serving  func(http.ResponseWriter)
}

func (toy toy) server() Server { return Server{Main: toy.main} }

func (toy toy) main(n Node) {
	if toy.starting != nil {
		toy.starting(n)
	}
	var mu sync.Mutex
	handle := func(w http.ResponseWriter, r *http.Request) error {
		if n.ID != 1 {
			return forward(w, r, n.All("client")[0])
		}
		if toy.serving != nil {
			toy.serving(w)
		}
		mu.Lock()
		defer mu.Unlock()
		name := strings.Trim(r.URL.Path, "/")
		var count, delta int
		if text, err := os.ReadFile(name); err == nil {
			_, _ = fmt.Sscan(string(text), &count) // A file that lost its data counts as 0.
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if toy.racy {
			mu.Unlock()
			Logf("%s has read %d", name, count)
			mu.Lock()
		}
		// A read writes too, since it must not return what a failed sync has left in the page
		// cache.
		_, _ = fmt.Sscan(r.URL.Query().Get("delta"), &delta)
		if err := toy.store(name, count+delta); err != nil {
			return err
		}
		fmt.Fprint(w, count)
		return nil
	}
	log.Fatal(http.ListenAndServe(n.Address("client"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})))
}

// forward uses the default client, whose pool of connections all nodes would share.
func forward(w http.ResponseWriter, r *http.Request, to string) error {
	request, err := http.NewRequestWithContext(r.Context(), http.MethodPost, "http://"+to+r.URL.RequestURI(), nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	w.WriteHeader(response.StatusCode)
	_, err = io.Copy(w, response.Body)
	return err
}

func (toy toy) store(name string, count int) error {
	if err := os.WriteFile("next", fmt.Append(nil, count), 0o644); err != nil {
		return err
	}
	if err := toy.sync("next"); err != nil {
		return err
	}
	if err := os.Rename("next", name); err != nil {
		return err
	}
	return toy.sync(".")
}

func (toy toy) sync(name string) error {
	if toy.noSync {
		return nil
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// toyTest returns a short test of a toy with some faults.
func toyTest(t *testing.T, nodes int, faults ...attack.Fault) attack.Test {
	return attack.Test{
		Nodes: nodes, Tolerates: new(0), Dir: t.TempDir(), For: 10 * time.Second, Rate: 20,
		Client: &httpdriver.Driver{
			Add:   &httpdriver.Request{Method: "POST", Path: "/{key}?delta={delta}"},
			Count: &httpdriver.Request{Method: "POST", Path: "/{key}"},
		},
		Workload: workload.Options{Name: "counter", Keys: 1},
		Faults:   append([]attack.Fault{}, faults...),
	}
}

// recorder keeps what Run tells a test.
type recorder struct {
	*testing.T
	failed bool
	text   string
}

func (r *recorder) Logf(format string, args ...any) { r.text += fmt.Sprintf(format, args...) + "\n" }

func (r *recorder) Errorf(format string, args ...any) {
	r.failed = true
	r.Logf(format, args...)
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

// record is Run with a recorder. settings are names and values of variables.
func record(t *testing.T, test attack.Test, server Server, settings ...string) *recorder {
	for _, name := range []string{schedule.Variable, realVariable, explainVariable} {
		t.Setenv(name, "")
	}
	for i := 0; i < len(settings); i += 2 {
		t.Setenv(settings[i], settings[i+1])
	}
	r := &recorder{T: t}
	if os.Getenv(callVariable) != "" {
		run(t, r, test, server)
		return nil
	}
	var running sync.WaitGroup
	running.Go(func() { run(t, r, test, server) })
	running.Wait()
	return r
}

// quickly records the first seeds, without an explanation.
func quickly(t *testing.T, seeds string, test attack.Test, server Server) *recorder {
	return record(t, test, server, schedule.Variable, seeds, explainVariable, "0")
}

// wantsSimulations is read before any test changes the variable. The processes of seeds always run
// their test.
var wantsSimulations = os.Getenv(schedule.Variable) != "" || os.Getenv(callVariable) != ""

func requireSimulations(t *testing.T) {
	if !canSimulate {
		t.Skip("this system cannot simulate")
	}
	if !wantsSimulations {
		t.Skipf("set %s=1, as `make check` does, to build the edited runtime", schedule.Variable)
	}
}

// action is a fault of the test's own.
type action func(context.Context, driver.Env) error

func (a action) Do(ctx context.Context, env driver.Env) error { return a(ctx, env) }
func (action) Undo(context.Context, driver.Env) error         { return nil }
