# The control for consul-id.yaml: once node-id has been written back, consistent reads and
# compare-and-set are linearizable. The agents gossip over UDP and TCP, on their usual ports.
nodes: 3
ports: {http: 8500}
files:
  agent.json: '{"disable_update_check": true}'
start: >
  consul agent -server -bootstrap-expect {nodes} -data-dir {dir}/data -config-file agent.json
  -bind {ip} -client {ip} {others "-retry-join {host}" " "} -retry-interval 1s
leader: consul operator raft list-peers -http-addr {http} | grep leader
client:
  driver: http
  read: {path: "/v1/kv/{key}?consistent", value: 0.Value, base64: true, version: 0.ModifyIndex}
  write:
    method: PUT
    path: /v1/kv/{key}
    body: "{value}"
    invalid: {method: PUT, path: "/v1/kv/{key}?cas=999999999", body: "{value}", applied: .}
  cas: {method: PUT, path: "/v1/kv/{key}?cas={version}", body: "{value}", applied: .}
workload: register
faults: [power-loss, kill, pause, partition]
writeback: 30s
rate: 100
for: 60s
