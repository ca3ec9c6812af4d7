# Holdfast under overlapping faults of its network, power, clients and clocks, through its Redis port
# and with its default reads. No read may be stale.
nodes: 3
ports: [redis, peer]
start: >
  holdfast server --id {id} --peers {each "{id}={peer}"} --data {dir}/data
  --new --partitions 4 --redis-listen {redis}
client: {driver: redis, strings: true, failed: [UNAVAILABLE]}
workload: register
faults:
  - {kind: partition, nodes: one, for: 3s}
  - {kind: power-loss, nodes: all, for: 500ms}
  - {kind: pause-client, for: 2s}
  - clock
for: 20s
rate: 60
