# The control for redis-tail.yaml: redis-check-aof removes the damaged end before each start, and no
# acknowledged write is lost.
start: >
  echo y | redis-check-aof --fix appendonlydir/appendonly.aof.manifest;
  exec redis-server --bind {client.host} --port {client.port} --save ""
  --appendonly yes --appendfsync always
client: {driver: redis}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
for: 15s
