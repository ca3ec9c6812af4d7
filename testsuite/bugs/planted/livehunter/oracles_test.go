package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

func TestShellOraclesHaveTheirRealNames(t *testing.T) {
	require.ElementsMatch(t, []string{
		ledger.Oracle, clients.OracleOutcomes, clients.OracleRedis, clients.OracleScans, clients.OracleStore,
		clients.OracleHotKeys, clients.OracleRangeDeletes, dialog.Oracle, inprocess.OracleEtcd,
		inprocess.OraclePermissions, inprocess.OracleSettings, inprocess.OracleShutdown,
		inprocess.OracleLeaks, inprocess.OracleRestart, inprocess.OracleTimer,
		inprocess.OracleConnections, inprocess.OracleCutOff, dialog.OracleWaiting,
	}, planted.ShellOracles)
}
