# Redis loses acknowledged writes in a power loss if it syncs its append-only file once a second.
# redis-check-aof removes the damaged end of the file that redis-tail.yaml shows.
nodes: 1
ports: [client]
start: >
  echo y | redis-check-aof --fix appendonlydir/appendonly.aof.manifest;
  exec redis-server --bind {client.host} --port {client.port} --save ""
  --appendonly yes --appendfsync everysec
client: {driver: redis}
workload: {name: set, settle: 2s}
expect: durable
faults: [{kind: power-loss, nodes: all, for: 500ms}]
for: 10s
quiet: 2s
rate: 100
