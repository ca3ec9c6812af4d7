# The control for pebble-reads.yaml: Pebble loses no write that it has acknowledged.
start: attack-embedded -listen {client} -store pebble # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
for: 15s
