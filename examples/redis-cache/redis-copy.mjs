// Keeps a Redis hash equal to the children of a znode. Any number of processes may run it at once.
import { setTimeout as sleep } from 'node:timers/promises';
import { PositionError } from 'quoll';

// The hash has one field per znode path, and the fields `zxid` and `position`. A script is atomic,
// so the values always match the position. It returns 0 if the batch does not fit the hash.
const APPLY = `
local hash, kind, after, zxid, position = KEYS[1], ARGV[1], ARGV[2], ARGV[3], ARGV[4]
if kind == 'listing' then
  if (redis.call('HGET', hash, 'position') or '') ~= after then return 0 end
  redis.call('DEL', hash)
else
  local stored = tonumber(redis.call('HGET', hash, 'zxid'))
  if not stored or stored < tonumber(after) then return 0 end
  if stored >= tonumber(zxid) then return 1 end
end
for i = 5, #ARGV, 3 do
  if ARGV[i] == 'set' then redis.call('HSET', hash, ARGV[i + 1], ARGV[i + 2])
  else redis.call('HDEL', hash, ARGV[i + 1]) end
end
redis.call('HSET', hash, 'zxid', zxid, 'position', position)
return 1`;

export class RedisCopy {
  #zk;
  #redis;
  #path;
  #hash;
  /** @type {import('quoll').ChangeStream<string> | undefined} */
  #stream;

  /**
   * @param {import('quoll').Client} zk
   * @param {import('@redis/client').RedisClientType} redis
   * @param {string} path
   */
  constructor(zk, redis, path) {
    this.#zk = zk;
    this.#redis = redis;
    this.#path = path;
    this.#hash = `quoll:${path}`;
  }

  /**
   * Follows the znode until the client is closed.
   * @param {(error: unknown) => void} onError
   */
  async run(onError) {
    let unusable = null;
    while (this.#zk.state !== 'closed') {
      let position = null;
      try {
        position = await this.#redis.hGet(this.#hash, 'position');
        await this.#follow(position, position === null || position === unusable);
      } catch (error) {
        if (error instanceof PositionError) unusable = position;
        onError(error);
        await sleep(100);
      }
    }
  }

  /**
   * Reads from Redis, and sees every write that Quoll had acknowledged before the call.
   * @param {string} path
   * @returns {Promise<string | null>}
   */
  async get(path) {
    await this.#zk.sync();
    const wanted = this.#zk.lastZxid;
    const stream = this.#stream;
    if (stream === undefined) throw new Error('the cache is starting');
    await stream.reached(wanted);
    const [zxid, value] = await this.#redis.hmGet(this.#hash, ['zxid', path]);
    if (zxid !== null && Number(zxid) >= wanted) return value;
    // Redis has lost data. Closing the stream makes `run` start from what Redis has.
    await stream.close();
    throw new Error('the cache is being loaded');
  }

  /**
   * @param {string | null} position
   * @param {boolean} needsListing
   */
  async #follow(position, needsListing) {
    const start = needsListing ? { initial: true } : { from: position };
    const stream = this.#zk.changes(this.#path, { scope: 'children', as: 'string', ...start });
    this.#stream = stream;
    let after = needsListing ? (position ?? '') : String(stream.zxid);
    for await (const batch of stream.batches()) {
      const writes = batch.changes.flatMap(({ path, data }) =>
        data === undefined ? ['delete', path, ''] : ['set', path, data],
      );
      const args = [batch.type, after, String(batch.zxid), batch.position, ...writes];
      if ((await this.#redis.eval(APPLY, { keys: [this.#hash], arguments: args })) === 0) return;
      after = String(batch.zxid);
    }
  }
}
