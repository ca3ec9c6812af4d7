# raft-barrier.yaml with a barrier before each read.
nodes: 3
ports: [client, peer]
start: attack-raft -listen {client} -peer {peer} -peers {each "{peer}"} -reads barrier # See cmd/attack-raft.
client:
  driver: http
  failed: [421] # A follower refuses.
  read: {path: "/keys/{key}"}
  write: {method: PUT, path: "/keys/{key}", body: "{value}"}
workload: {name: register, operations: [read, write]}
faults: [kill, pause, power-loss, delay]
rate: 600
for: 60s
