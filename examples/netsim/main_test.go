package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheHastyBackupLosesNumbers(t *testing.T) {
	require.Regexp(t, `: [1-9]\d+ numbers were acknowledged, and none was lost`, search(false))
	require.Contains(t, search(true), "but its disk has")
}
