package main

import (
	"bytes"
	"flag"
	"fmt"
	"log"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// store is what a library must provide. Its methods are called concurrently.
type store interface {
	// Put returns when the library has acknowledged the write.
	Put(key, value []byte) error
	// Scan visits the value of each key that has the prefix.
	Scan(prefix []byte, visit func(value []byte)) error
}

// stores has the functions that open a store in dir. With sync, each write must be durable.
var stores = map[string]func(dir string, sync bool) (store, error){
	"badger":       openBadger,
	"bbolt":        openBolt,
	"goleveldb":    openLevelDB,
	"pebble":       openPebble,
	"sqlite-extra": sqliteWith("DELETE", "EXTRA"),
	"sqlite-full":  sqliteWith("DELETE", "FULL"),
	"sqlite-wal":   sqliteWith("WAL", "FULL"),
}

// valueSize is large enough for many writes to cross a sector boundary, where they can be torn.
const valueSize = 300

func main() {
	names := strings.Join(slices.Sorted(maps.Keys(stores)), ", ")
	listen := flag.String("listen", "127.0.0.1:8080", "the address to listen on")
	name := flag.String("store", "", "one of "+names)
	sync := flag.Bool("sync", true, "ask the store to sync each write")
	flag.Parse()
	open, ok := stores[*name]
	if !ok {
		log.Fatalf("-store must be one of %s", names)
	}
	s, err := open(".", *sync)
	if err != nil {
		log.Fatalf("cannot open %s: %v", *name, err)
	}
	log.Fatal(http.ListenAndServe(*listen, handler(s)))
}

// handler keeps each element under a key of its own. It lists the elements from the values, so
// that a damaged value does not go unnoticed.
func handler(s store) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{set}/{element}", func(w http.ResponseWriter, r *http.Request) {
		element := r.PathValue("element")
		key := r.PathValue("set") + "/" + element
		if err := s.Put([]byte(key), fmt.Appendf(nil, "%*s", valueSize, element)); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	mux.HandleFunc("GET /{set}", func(w http.ResponseWriter, r *http.Request) {
		var list []byte
		err := s.Scan([]byte(r.PathValue("set")+"/"), func(value []byte) {
			list = fmt.Appendf(list, "%s\n", bytes.TrimSpace(value))
		})
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_, _ = w.Write(list) // The client notices if this fails.
	})
	return mux
}

// after returns a key above all keys of text that have the prefix.
func after(prefix []byte) []byte {
	return append(slices.Clone(prefix), 0xff)
}
