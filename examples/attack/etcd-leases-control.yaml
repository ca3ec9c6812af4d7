# etcd-leases.yaml with Holdfast as the server. etcd 3.7.4 is no control, because its fix only makes
# the bug rare.
nodes: 3
ports: [etcd, peer]
start: >
  holdfast server --id {id} --peers {each "{id}={peer}"} --data {dir}/data
  {once "--new"} --partitions 2 --etcd-listen test={etcd}
client: etcd
workload: etcd
faults: [hang-sync]
for: 3m
