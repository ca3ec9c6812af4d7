# Holdfast under the workload etcd, with overlapping faults, graceful stops, and the commands of an
# operator.
nodes: 3
ports: [etcd, peer]
start: >
  holdfast server --id {id} --peers {each "{id}={peer}"} --data {dir}/data
  {once "--new"} --partitions 2 --etcd-listen test={etcd} --compact-size 64KiB
client: etcd
workload: etcd
faults:
  - kill
  - stop
  - pause
  - power-loss
  - hang-sync
  - partition
  - {kind: command, run: "etcdctl --endpoints {etcd} defrag"}
for: 90s
