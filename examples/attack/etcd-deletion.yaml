# A compaction of etcd 3.4.23 removes the deletions at its own revision, although a watch may still
# start there. Such a watch misses them. It takes no fault.
nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: {name: etcd, invalid-writes: false} # See etcd-txn.yaml.
for: 45s
