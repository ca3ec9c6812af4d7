# Pebble shows a write to readers before its log is synced, so a power loss can take a value that a
# client has read.
start: attack-embedded -listen {client} -store pebble # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: set
faults: [power-loss]
for: 15s
