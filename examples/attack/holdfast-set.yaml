# Holdfast under crashes and disk errors, through its Redis port and with its default durability.
# No acknowledged write may be lost, even with the strictest model of a file system.
nodes: 3
ports: [redis, peer]
start: >
  holdfast server --id {id} --peers {each "{id}={peer}"} --data {dir}/data
  --new --partitions 4 --redis-listen {redis} --compact-size 64KiB
client: {driver: redis, strings: true, failed: [UNAVAILABLE]}
workload: set
filesystem: posix
faults:
  - power-loss
  - {kind: kill, for: 500ms}
  - {kind: sync-error, for: 1s}
  - {kind: full-disk, for: 1s}
  - {kind: partition, nodes: one, for: 1s}
for: 40s
rate: 100
