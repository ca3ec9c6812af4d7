# A power loss can leave zeros at the end of the append-only file. Redis then refuses to start, even
# if it has synced every acknowledged write.
start: >
  redis-server --bind {client.host} --port {client.port} --save ""
  --appendonly yes --appendfsync always
client: {driver: redis}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
for: 15s
