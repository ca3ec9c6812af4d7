package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// keyspaceGauges are reported only by the leader of a keyspace's partition, so that they can be
// added up, and so that a replica that is cut off does not keep an alert firing.
var keyspaceGauges = map[*prometheus.Desc]func(*kvpb.KeyspaceUsage) int64{
	keyspaceDesc("holdfast_keyspace_size_bytes", "Size of the current keys and values."):            (*kvpb.KeyspaceUsage).GetBytes,
	keyspaceDesc("holdfast_keyspace_history_bytes", "Size of what compaction can delete."):          (*kvpb.KeyspaceUsage).GetHistoryBytes,
	keyspaceDesc("holdfast_keyspace_quota_bytes", "Limit of size and history, 0 if there is none."): (*kvpb.KeyspaceUsage).GetQuota,
	keyspaceDesc("holdfast_keyspace_keys", "Number of keys."):                                       (*kvpb.KeyspaceUsage).GetKeys,
	keyspaceDesc("holdfast_keyspace_leases", "Number of leases."):                                   (*kvpb.KeyspaceUsage).GetLeases,

	keyspaceDesc("holdfast_keyspace_full", "1 while growth is rejected because of the quota."): func(k *kvpb.KeyspaceUsage) int64 {
		return int64(oneIf(k.Full))
	},
	keyspaceDesc("holdfast_keyspace_loading", "1 while clients are rejected because an import or a restore has not finished."): func(k *kvpb.KeyspaceUsage) int64 {
		return int64(oneIf(k.Loading))
	},
}

var refusingPortsDesc = prometheus.NewDesc("holdfast_keyspace_ports_refusing",
	"Ports of a keyspace on this node that refuse their clients, because the settings may be a mistake.", []string{"keyspace"}, nil)

func keyspaceDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help+" Reported only by the node that leads the keyspace's partition.", []string{"keyspace"}, nil)
}

// keyspaceCollector reports the keyspaces that this node leads, and the ports that it has for any.
type keyspaceCollector struct{ server *Server }

// Describe implements prometheus.Collector.
func (c *keyspaceCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- refusingPortsDesc
	for desc := range keyspaceGauges {
		ch <- desc
	}
}

// Collect implements prometheus.Collector. It reports nothing if the node does not respond in time.
func (c *keyspaceCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	status, err := c.server.Status(ctx)
	if err != nil {
		return
	}
	c.server.usage.AddKeyspaces(ctx, status)
	for _, g := range status.Groups {
		if g.Role != "leader" {
			continue
		}
		for _, k := range g.Keyspaces.GetAll() {
			for desc, value := range keyspaceGauges {
				ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value(k)), k.Name)
			}
		}
	}
	refusing := map[string]float64{}
	for _, port := range status.EtcdPorts {
		refusing[port.Keyspace] += oneIf(port.Refusal != "")
	}
	for name, ports := range refusing {
		ch <- prometheus.MustNewConstMetric(refusingPortsDesc, prometheus.GaugeValue, ports, name)
	}
}
