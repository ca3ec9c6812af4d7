// @ts-check
// Lets 50 clients share one limit of rate-limiter-flexible, with ioredis and with node-redis.

const assert = require("node:assert/strict");
const { RateLimiterRedis, RateLimiterRes } = require("rate-limiter-flexible");
const { ioredisClients, nodeRedisClients, main } = require("./clients.js");

const points = 120;
const attempts = 4;
const day = 86_400;

/**
 * @param {unknown[]} clients
 * @param {{keyPrefix: string, useRedisPackage?: boolean}} options
 */
async function check(clients, options) {
  const limiters = clients.map((storeClient) => new RateLimiterRedis({ storeClient, points, duration: day, ...options }));
  /** @type {number[]} */
  const admitted = [];
  await Promise.all(
    limiters.map(async (limiter) => {
      for (let i = 0; i < attempts; i++) {
        try {
          admitted.push((await limiter.consume("user")).consumedPoints);
        } catch (rejection) {
          if (!(rejection instanceof RateLimiterRes)) throw rejection;
        }
      }
    }),
  );
  // Each point went to exactly one request.
  assert.deepEqual(
    admitted.sort((a, b) => a - b),
    Array.from({ length: points }, (_, i) => i + 1),
  );

  const state = await limiters[1].get("user");
  assert.equal(state?.consumedPoints, clients.length * attempts);
  assert.ok(Math.abs(state.msBeforeNext / 1000 - day) < 3600);
  assert.equal(await limiters[2].delete("user"), true);
  assert.equal((await limiters[0].penalty("user", 10)).remainingPoints, points - 10);
  assert.equal((await limiters[1].reward("user", 4)).remainingPoints, points - 6);
  await limiters[2].block("user", day);
  await assert.rejects(limiters[0].consume("user"), RateLimiterRes);
}

main(async () => {
  await check(ioredisClients(50), { keyPrefix: "ioredis" });
  await check(await nodeRedisClients(50), { keyPrefix: "node-redis", useRedisPackage: true });
});
