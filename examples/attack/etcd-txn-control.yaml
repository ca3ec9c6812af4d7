# etcd-txn.yaml with a version of etcd that has the fix.
nodes: 3
ports: {client: 2379, peer: 2380}
start: >
  etcd-3.7.4 --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: register
for: 10s
