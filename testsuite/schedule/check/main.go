package main

import (
	"context"
	"fmt"
	"os"

	"github.com/holdfastdb/holdfast/testsuite/schedule"
)

func main() {
	if _, err := schedule.Files(context.Background(), "."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
