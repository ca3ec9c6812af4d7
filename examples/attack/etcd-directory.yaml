# A new member of etcd does not sync the directory of its first WAL file. POSIX then allows a power
# loss to take that file, and the member starts again as an empty cluster.
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data --heartbeat-interval 10 --election-timeout 100
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: {driver: etcd}
workload: {name: set, settle: 2s}
expect: durable
filesystem: posix
# The run ends with its first power loss. Another one, while the member creates its files again, can
# leave it unable to start or to serve.
faults: [{kind: power-loss, for: 1700ms}]
for: 2s
quiet: 300ms
