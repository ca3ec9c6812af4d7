# redis-cluster.yaml with WAIT: a write counts only if a replica has it. Each primary has two
# replicas, so that one of them is left to acknowledge writes after a failover.
nodes: 9
ports: [client, bus]
start: >
  redis-server --bind {client.host} --port {client.port} --appendonly yes
  --cluster-enabled yes --cluster-port {bus.port} --repl-diskless-sync-delay 0
setup: redis-cli --cluster create {each "{client}" " "} --cluster-replicas 2 --cluster-yes
client: {driver: redis, mode: cluster, wait: 1}
workload: set
expect: durable
# These nodes begin as the primaries. WAIT does not protect one that is cut off with a replica.
faults: [{kind: partition, nodes: [1]}, {kind: partition, nodes: [2]}, {kind: partition, nodes: [3]}]
for: 60s
