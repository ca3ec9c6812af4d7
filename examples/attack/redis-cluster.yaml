# A primary of Redis Cluster that is cut off keeps acknowledging writes until the node timeout has
# passed. Its replica then takes over, and those writes are lost.
nodes: 6
ports: [client, bus]
start: >
  redis-server --bind {client.host} --port {client.port} --appendonly yes
  --cluster-enabled yes --cluster-port {bus.port} --repl-diskless-sync-delay 0
setup: redis-cli --cluster create {each "{client}" " "} --cluster-replicas 1 --cluster-yes
client: {driver: redis, mode: cluster}
workload: set
expect: durable
faults: [partition]
for: 60s
