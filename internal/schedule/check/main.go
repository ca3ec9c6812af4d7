package main

import (
	"context"
	"fmt"
	"os"

	"github.com/holdfastdb/holdfast/internal/schedule"
)

func main() {
	if err := schedule.Check(context.Background(), "."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
