# redis-cluster.yaml with WAIT: a write counts only if the replica has it.
nodes: 6
ports: [client, bus]
start: >
  redis-server --bind {client.host} --port {client.port} --appendonly yes
  --cluster-enabled yes --cluster-port {bus.port} --repl-diskless-sync-delay 0
setup: redis-cli --cluster create {each "{client}" " "} --cluster-replicas 1 --cluster-yes
client: {driver: redis, mode: cluster, wait: 1}
workload: set
expect: durable
# The promoted replica has no replica itself, so it acknowledges nothing until the partition ends.
# The partition therefore cannot wait for its writes, and outlasts the node timeout instead.
faults: [{kind: partition, for: 25s}]
for: 60s
