# Holdfast under every kind of fault except bursts, stops and commands, through its etcd port. The
# history must be linearizable.
nodes: 3
ports: [etcd, peer]
start: >
  holdfast server --id {id} --peers {each "{id}={peer}"} --data {dir}/data
  --new --partitions 2 --etcd-listen test={etcd} --compact-size 64KiB
client: etcd
workload: register
filesystem: posix
# A damaged node may stay down, so those faults come last, and affect the same node.
faults:
  - {kind: kill, for: 1s}
  - {kind: pause, for: 2s}
  - {kind: partition, for: 3s}
  - {kind: delay, for: 2s}
  - {kind: power-loss, for: 1s}
  - {kind: sync-error, for: 1s}
  - {kind: full-disk, for: 1s}
  - {kind: clock, for: 2s}
  - {kind: pause-client, for: 2s}
  - {kind: slow-sync, for: 2s}
  - {kind: hang-sync, for: 3s}
  - {kind: throttle, bandwidth: 50kbit, for: 2s}
  - {kind: corrupt, nodes: [3], for: 1s}
  - {kind: wipe, nodes: [3], for: 1s}
for: 90s
rate: 60
