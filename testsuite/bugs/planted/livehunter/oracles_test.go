package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/connections"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/operations"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions"
)

func TestShellOraclesHaveTheirRealNames(t *testing.T) {
	require.ElementsMatch(t, []string{
		ledger.Oracle, clients.OracleOutcomes, clients.OracleRedis, clients.OracleScans, clients.OracleStore,
		clients.OracleHotKeys, clients.OracleRangeDeletes, dialog.Oracle, etcdapi.Oracle,
		permissions.Oracle, inprocess.OracleSettings, inprocess.OracleShutdown,
		inprocess.OracleLeaks, connections.OracleRestart, inprocess.OracleTimer,
		connections.OracleConnections, connections.OracleCutOff, dialog.OracleWaiting,
		operations.OracleHonesty, operations.OracleSelfHarm,
	}, planted.ShellOracles)
}
