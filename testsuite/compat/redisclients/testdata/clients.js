// @ts-check
// Connects the test programs to the nodes whose ports are their arguments. The machine may be busy,
// so nothing times out, and nothing is retried, so that a program sees every error.

const { Redis } = require("ioredis");
const { createClient } = require("redis");

const ports = process.argv.slice(2).map(Number);

/**
 * Returns clients of ioredis, spread over the nodes.
 * @param {number} count
 */
function ioredisClients(count) {
  return Array.from(
    { length: count },
    (_, i) => new Redis(ports[i % ports.length], "127.0.0.1", { connectTimeout: 0, retryStrategy: () => null }),
  );
}

/**
 * Returns clients of node-redis, spread over the nodes.
 * @param {number} count
 */
function nodeRedisClients(count) {
  return Promise.all(
    Array.from({ length: count }, (_, i) =>
      createClient({
        socket: { host: "127.0.0.1", port: ports[i % ports.length], connectTimeout: 0, reconnectStrategy: false },
        commandOptions: { timeout: 0 },
      }).connect(),
    ),
  );
}

/**
 * Runs a test, and exits with its result.
 * @param {() => Promise<void>} test
 */
function main(test) {
  process.exitCode = 1; // if the test never settles
  test().then(
    () => process.exit(0),
    (error) => {
      console.error(error);
      process.exit(1);
    },
  );
}

module.exports = { ioredisClients, nodeRedisClients, main };
