//lint:file-ignore SA1019 dashboard.json has the classic schema, which all versions of Grafana read.

package monitoring

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
	"github.com/stretchr/testify/require"
)

// registerPlugins registers the plugins that the dashboard uses. The SDK's list of all plugins
// would more than double the code to compile.
func registerPlugins() {
	runtime := cog.NewRuntime()
	runtime.RegisterPanelcfgVariant(stat.VariantConfig())
	runtime.RegisterPanelcfgVariant(table.VariantConfig())
	runtime.RegisterPanelcfgVariant(timeseries.VariantConfig())
	runtime.RegisterDataqueryVariant(prometheus.VariantConfig())
}

// MON-2: the types are generated from Grafana's schemas, and refuse unknown fields. Grafana
// replaces its variables before Prometheus gets a query.
func TestTheDashboardIsValid(t *testing.T) {
	registerPlugins()
	content, err := os.ReadFile("dashboard.json")
	require.NoError(t, err)
	err = new(dashboard.Dashboard).UnmarshalJSONStrict(content)
	if problems, ok := err.(cog.BuildErrors); !ok || len(problems) > 0 { // an empty list is no error
		require.NoError(t, err)
	}
	var board dashboard.Dashboard
	require.NoError(t, json.Unmarshal(content, &board))
	require.NoError(t, board.Validate())

	variables := strings.NewReplacer("$__rate_interval", "5m", "$job", "holdfast")
	ids, queries := map[uint32]bool{}, 0
	for _, p := range board.Panels {
		if p.Panel == nil {
			continue
		}
		_, checked := cog.ConfigForPanelcfgVariant(p.Panel.Type)
		require.True(t, checked, "add the panel type %q to registerPlugins, or its options are not checked", p.Panel.Type)
		require.False(t, ids[*p.Panel.Id], "two panels have the id %d", *p.Panel.Id)
		ids[*p.Panel.Id] = true
		for _, target := range p.Panel.Targets {
			query, ok := target.(*prometheus.Dataquery)
			require.True(t, ok, "%T", target)
			_, err := promQL.ParseExpr(variables.Replace(query.Expr))
			require.NoError(t, err, query.Expr)
			queries++
		}
	}
	require.Greater(t, queries, 20)
}
