// Command victim has a mutant of each kind, and code that must have none.
package main

import (
	"fmt"
	"log/slog"
	"strconv"
	"sync"
)

type item struct{ size, limit int }

var mu sync.Mutex

func measure(text string, limit int) (found item) {
	mu.Lock()
	defer mu.Unlock()
	slog.Debug("measuring", "isLong", len(text) > 1)
	size, err := strconv.Atoi(text)
	if err != nil {
		return item{size: -1}
	}
	if size != 0 && size < limit {
		found = item{limit: limit}
	}
	return found
}

func main() {
	_, _ = fmt.Println(measure("x", 3), measure("0", 3), measure("2", 3), measure("3", 3), measure("4", 3))
}
