# Consul does not sync the file node-id. After a power loss it is empty, and no agent starts.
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
faults: [power-loss]
rate: 100
for: 10s
