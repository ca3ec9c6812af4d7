# The control for redis-queue.yaml: with a sync before each reply, Redis loses nothing.
nodes: 1
ports: [client]
start: >
  redis-server --bind {client.host} --port {client.port} --save ""
  --appendonly yes --appendfsync always
client: {driver: redis}
workload: {name: queue, settle: 2s, reads: 0.2} # An empty queue has nothing to lose.
expect: durable
faults: [{kind: power-loss, nodes: all, for: 500ms}]
for: 10s
quiet: 2s
rate: 100
filesystem: untorn # Torn writes are the subject of redis-tail.yaml.
