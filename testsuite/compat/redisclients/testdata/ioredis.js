// @ts-check
// Does what users of ioredis do first. The first argument is the server's port.

const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");
const { Redis } = require("ioredis");

/** @param {Redis} redis */
async function check(redis) {
  await redis.del("visits", "gone", "none");
  assert.equal(await redis.set("user1", "john"), "OK");
  assert.equal(await redis.get("user1"), "john");
  assert.equal(await redis.get("none"), null);
  assert.equal(await redis.incr("visits"), 1);

  await redis.set("gone", "soon", "PX", 100);
  while ((await redis.get("gone")) !== null) await sleep(100);

  const pipeline = redis.pipeline();
  for (let i = 0; i < 100; i++) pipeline.set(`key${i}`, i).incr(`key${i}`);
  assert.deepEqual((await pipeline.exec())?.at(-1), [null, 100]);

  assert.deepEqual(await redis.multi().incr("visits").get("user1").exec(), [[null, 2], [null, "john"]]);

  const keys = new Set();
  for await (const some of redis.scanStream({ match: "key*" })) for (const key of some) keys.add(key);
  assert.equal(keys.size, 100);

  await assert.rejects(redis.lpush("jobs", 1), /unknown command/);
}

async function main() {
  for (const protocol of /** @type {const} */ ([{}, { protocol: 2 }, { protocol: 3 }])) {
    const redis = new Redis(Number(process.argv[2]), protocol);
    await check(redis);
    await redis.quit();
  }
}

main().catch((e) => {
  console.error(e);
  process.exit(1);
});
