# etcd-deletion.yaml with a version of etcd that has the fix.
nodes: 3
ports: [client, peer]
start: >
  etcd-3.7.4 --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: etcd
for: 45s
