# Alerts for Prometheus. Each says what to do; `holdfast cluster status` names the nodes and
# partitions. The annotation runbook is a page of the manual, which the packages install in
# /usr/share/doc/holdfast.
#
# A scrape job named holdfast, or holdfast-NAME, has the nodes of one cluster:
#
#   rule_files: [rules.yml]
#   scrape_configs:
#     - job_name: holdfast
#       static_configs:
#         - targets: ["10.0.0.1:9100", "10.0.0.2:9100", "10.0.0.3:9100"] # --metrics-addr
#
# critical: data is unavailable, or will be soon. warning: look at it today.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastPartitionUnavailable
        # If no node knows the state of the cluster, the nodes say so themselves.
        expr: |
          max by (job) (holdfast_partitions{phase="unavailable"}) > 0
          or
          (max by (job) (holdfast_groups_leaderless) > 0 unless on (job) holdfast_partitions)
          or
          sum by (job) (holdfast_groups_stuck) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} partitions have no leader, or one that cannot commit"
          runbook: docs/runbooks/majority-lost.md
          description: >-
            Writes of their keys fail, and usually reads too. Restart or mend the nodes that hold their
            replicas: `holdfast cluster status` names both. A rollout stops until this is over.

      - alert: HoldfastNoDriver
        expr: group by (job) (up{job=~"holdfast.*"}) unless on (job) holdfast_partitions
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: no node drives the placement"
          runbook: docs/runbooks/majority-lost.md
          description: >-
            The metadata group has no leader, or no node answers Prometheus. Partitions may still serve,
            but nothing is repaired, and no node can join or leave. Restart a majority of the nodes that
            `holdfast cluster status` lists as metadata.

      - alert: HoldfastRestoreUnfinished
        expr: sum by (job) (holdfast_groups_restoring) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the restore of {{ $value }} partitions has not finished"
          runbook: docs/operate/restore.md
          description: >-
            These partitions reject all clients. If `holdfast backup restore` is not running any more,
            repeat it: it continues where it stopped.

      - alert: HoldfastNodeDown
        expr: max by (job) (sum by (job, instance) (holdfast_nodes{state=~"silent|dead"})) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} nodes are down"
          runbook: docs/runbooks/node-down.md
          description: >-
            Restart them. If a machine is lost for good, add another node, then run
            `holdfast cluster remove ID --force`.

      - alert: HoldfastUnderReplicated
        expr: max by (job) (holdfast_partitions{phase="under-replicated"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} partitions have too few replicas that are up to date"
          runbook: docs/runbooks/node-down.md
          description: >-
            Another failure may make them unavailable. Restart the nodes that are down, or add one:
            `holdfast cluster status` says what is missing.

      - alert: HoldfastDiskFull
        expr: |
          predict_linear(holdfast_disk_free_bytes[1h], 4 * 3600) < 0
          or
          holdfast_disk_free_bytes < 0.05 * holdfast_disk_size_bytes
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is full, or will be within 4 hours"
          runbook: docs/runbooks/disk-full.md
          description: >-
            A node that is short of space counts as failed. Free some, enlarge the disk, or add a node,
            which takes over a share of the data.

      - alert: HoldfastNodeFull
        expr: holdfast_node_problem{state="full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has less free disk space than its reserve"
          runbook: docs/runbooks/disk-full.md
          description: >-
            It counts as failed: partitions reject writes that add data unless a majority of their nodes
            has room. Enlarge the disk, or add a node. `holdfast keyspace list` shows whether one
            keyspace takes the space.

      - alert: HoldfastNodeDamaged
        expr: holdfast_node_problem{state="damaged"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged or unreadable data that is not being repaired"
          runbook: docs/runbooks/damaged-data.md
          description: >-
            Take a backup, and check its disk. A damaged node has its data replaced once its partitions
            have a sound majority without it. `holdfast cluster status` shows what is missing.

      - alert: HoldfastKeyspaceFull
        expr: max by (job, keyspace) (holdfast_keyspace_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: keyspace {{ $labels.keyspace }} has reached its quota"
          runbook: docs/runbooks/disk-full.md
          description: >-
            Writes that add data fail. Raise the quota with `holdfast keyspace set NAME --quota SIZE`.
            Writes resume by themselves.

      - alert: HoldfastKeyspaceNearlyFull
        # The history does not count, because it is compacted to make room.
        expr: |
          max by (job, keyspace) (holdfast_keyspace_size_bytes / (holdfast_keyspace_quota_bytes > 0)) >= 0.8
          unless on (job, keyspace) holdfast_keyspace_full == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: keyspace {{ $labels.keyspace }} uses {{ $value | humanizePercentage }} of its quota"
          runbook: docs/runbooks/disk-full.md
          description: >-
            Find out why it grows, or raise the quota with `holdfast keyspace set NAME --quota SIZE`.

      - alert: HoldfastKeyspaceClosed
        expr: max by (job, keyspace) (holdfast_keyspace_loading) == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the import or restore of keyspace {{ $labels.keyspace }} has not finished"
          runbook: docs/operate/restore.md
          description: >-
            The keyspace rejects all clients, and backups leave it out. If `holdfast import` or
            `holdfast backup restore` is not running any more, repeat it.

      - alert: HoldfastKeyspacePortRefuses
        expr: holdfast_keyspace_ports_refusing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses the clients of keyspace {{ $labels.keyspace }}"
          runbook: docs/reference/etcd-api.md
          description: >-
            Its --etcd-listen may name the wrong keyspace. `holdfast cluster status` gives the reason.
            Correct the setting, or confirm it with --etcd-confirm NAME=PORT.

      - alert: HoldfastSlowDisk
        # 50 ms are a quarter of the default election timeout.
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(holdfast_job_seconds_bucket{lane="wal"}[5m]))) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: log commits take {{ $value | humanizeDuration }} (p99)"
          runbook: docs/runbooks/overload.md
          description: >-
            Each write waits for one. Near the election timeout (200 ms) the node loses its leaderships.
            Look for other programs that use the disk, and for its errors in the kernel's log. If it is
            just slow, use a faster one or a longer --election-timeout on all nodes.

      - alert: HoldfastNodeStalled
        expr: holdfast_node_problem{state="stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is stalled by its {{ $labels.cause }}"
          runbook: docs/runbooks/overload.md
          description: >-
            The node leads nothing, and cannot stand in for another one. Check its disk, or the MTU of
            its network. If that does not recover, move its replicas with `holdfast cluster drain ID`.

      - alert: HoldfastNodeOverloaded
        expr: max by (job, instance) (holdfast_node_problem{state="overloaded"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded"
          runbook: docs/runbooks/overload.md
          description: >-
            Requests wait for their turn, and fail if that takes too long. Send fewer of them, or add
            a node. `holdfast cluster status` says whether they are reads or writes.

      - alert: HoldfastUnknownOutcomes
        expr: |
          sum by (job) (rate(holdfast_responses_total{code="OUTCOME_UNKNOWN"}[5m]))
            / sum by (job) (rate(holdfast_responses_total[5m])) > 0.001
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanizePercentage }} of the requests end with an unknown outcome"
          runbook: docs/runbooks/overload.md
          description: >-
            Leaders change, or lose their majority, while they write. Look for nodes that restart, slow
            disks and a network that drops packets: holdfast_peer_dropped_messages_total.

      - alert: HoldfastNodeMisconfigured
        expr: holdfast_node_problem{state="misconfigured"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has an expired certificate, or TLS files that it cannot use"
          runbook: docs/operate/security.md
          description: >-
            Clients cannot connect, or the node still accepts certificates that were revoked.
            `holdfast cluster status` names the files. The node reads them again without a restart.

      - alert: HoldfastCertificateEnds
        expr: (holdfast_certificate_expiry_seconds or holdfast_keyspace_certificate_expiry_seconds) - time() < 30 * 24 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the certificate ends in {{ $value | humanizeDuration }}"
          runbook: docs/operate/security.md
          description: >-
            Then no node and no client accepts this node any more. Put a new certificate into its
            --tls-dir; the node finds it there without a restart.
            {{- if $labels.keyspace }} This one is in --etcd-tls-dir, and only concerns the clients of keyspace {{ $labels.keyspace }}.{{ end }}

      - alert: HoldfastOpenToEverybody
        expr: holdfast_insecure == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: everybody who reaches this node may read and delete all data"
          runbook: docs/operate/security.md
          description: >-
            `holdfast certs create` makes certificates, and --tls-dir uses them. On a trusted network
            --insecure says that this is meant.
