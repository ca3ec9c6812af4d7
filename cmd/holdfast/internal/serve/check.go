package serve

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
)

// CheckCommand is `check host`, with the settings of `server`.
func CheckCommand(streams *style.Streams, format *style.Format) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "host",
		Short: "Check whether this machine can run a node, before its first start",
		Long: "Check this machine against the settings of `holdfast server`: the latency of 200 durable writes to the data\n" +
			"directory, free space, file system type, memory, the limit on open files, the ports, the certificate, and\n" +
			"connectivity to the other nodes. Nothing is changed.\n\n" +
			"Exit codes: 0 no problems, 10 problems, 11 something could not be determined.",
		Example:     "  holdfast check host --config /etc/holdfast/holdfast.yaml",
		Args:        exit.Args(0, 0),
		Annotations: map[string]string{config.SettingsOf: "server"},
		PreRunE: func(*cobra.Command, []string) error {
			_, err := o.serverConfig(streams)
			return err
		},
		RunE: func(c *cobra.Command, _ []string) error { return o.checkHost(c.Context(), streams, *format) },
	}
	o.addTo(c.Flags())
	return c
}

func (o *options) checkHost(ctx context.Context, streams *style.Streams, format style.Format) error {
	cfg, err := o.serverConfig(streams)
	if err != nil {
		return err
	}
	return report(streams, format, inspectHost(ctx, o.needs(&cfg)))
}

// needs returns what the node requires of its machine.
func (o *options) needs(cfg *server.Config) *hostNeeds {
	n := &hostNeeds{
		ID: cfg.Node, Cluster: server.ClusterID(cfg.ClusterName), ClusterName: cfg.ClusterName, Dir: cfg.Dir,
		Listen: map[string]string{"--listen": cfg.ListenAddress}, Others: maps.Clone(cfg.Members), Seeds: cfg.Seeds,
		TLSDir: cfg.TLSDir, Insecure: cfg.Insecure, Available: osio.Memory(), MaxFiles: osio.MaxFiles(), ElectionTimeout: cfg.ElectionTimeout,
	}
	if cfg.ListenAddress == "" {
		n.Listen["--listen"] = cfg.Members[cfg.Node]
	}
	if cfg.MetricsAddress != "" {
		n.Listen["--metrics-addr"] = cfg.MetricsAddress
	}
	for _, k := range cfg.Etcd {
		n.Listen["--"+EtcdFlag+" "+k.Name] = k.Address
		if k.TLSDir != "" && !slices.Contains(n.EtcdTLSDirs, k.TLSDir) {
			n.EtcdTLSDirs = append(n.EtcdTLSDirs, k.TLSDir)
		}
	}
	if cfg.RedisAddress != "" {
		n.Listen["--"+RedisFlag] = cfg.RedisAddress
	}
	delete(n.Others, cfg.Node)
	if o.waitForPeers {
		n.Seeds = nil // the same nodes
	}
	if m, err := o.divideMemory(availableMemory()); err == nil && m.total() > 0 {
		n.Memory = m.total() + programBytes
	}
	return n
}

// report prints the findings about a machine, and returns an error with their exit code.
func report(streams *style.Streams, format style.Format, all []finding) error {
	outcome := outcomeOf(all)
	if format == style.JSON {
		err := style.PrintJSON(streams.Out, struct {
			Outcome  verdict.Outcome `json:"outcome"`
			Findings []finding       `json:"findings"`
		}{outcome, all})
		if err != nil {
			return err
		}
		return exit.Ended(outcome)
	}
	paint := streams.OutPaint()
	for _, f := range all {
		word := paint.Good("ok     ")
		switch f.Outcome {
		case verdict.Violated:
			word = paint.Bad("problem")
		case verdict.Unknown:
			word = "unknown"
		}
		streams.Data("%s  %-7s  %s", word, f.Check, f.Text)
		if f.Next != "" {
			streams.Data("         %-7s  next: %s", "", f.Next)
		}
	}
	return exit.Ended(outcome)
}
