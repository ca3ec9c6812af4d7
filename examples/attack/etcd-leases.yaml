# A leader of etcd 3.4.23 whose disk hangs does not notice that it has been replaced. When the disk
# is back, it revokes the leases that were renewed through the new leader.
nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: {name: etcd, invalid-writes: false} # See etcd-txn.yaml.
faults: [hang-sync]
for: 3m
