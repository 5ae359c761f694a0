// The Redis requests that several benchmarks send. redis-benchmark puts a random number in the place of `randomNumber`.

export interface RedisRequest {
  readonly words: string
  readonly command: readonly string[]
  /** What stores the data that it reads. */
  readonly filling?: readonly string[]
}

export const randomNumber = '__rand_int__'

const [key, hashKey] = [`key:${randomNumber}`, `user:${randomNumber}`]
const set = ['SET', key, 'v'.repeat(100)]
const hset = [
  'HSET',
  hashKey,
  ...`name Ada mail ada@example.com plan free visits 42 seen ${randomNumber}`.split(' '),
]
const rateLimiter =
  "local n = redis.call('incr', KEYS[1]) if n == 1 then redis.call('pexpire', KEYS[1], 60000) end return n"

/** By their ids. */
export const redisRequests: Readonly<Record<string, RedisRequest>> = {
  'set-ex': { words: 'SET of 100 bytes with EX', command: [...set, 'EX', '600'] },
  mget: { words: 'MGET of ten keys', command: ['MGET', ...new Array(10).fill(key)], filling: set },
  incr: { words: 'INCR', command: ['INCR', `count:${randomNumber}`] },
  hset: { words: 'HSET of five fields, of which one changes', command: hset },
  hgetall: { words: 'HGETALL of five fields', command: ['HGETALL', hashKey], filling: hset },
  zrange: {
    words: 'ZRANGE of 50 members with scores',
    command: ['ZRANGE', 'ranking', '0', '49', 'WITHSCORES'],
    filling: ['ZADD', 'ranking', randomNumber, `member:${randomNumber}`],
  },
  lrange: {
    words: 'LRANGE of 100 elements',
    command: ['LRANGE', 'list', '0', '99'],
    filling: ['LPUSH', 'list', 'v'.repeat(40)],
  },
  xadd: {
    words: 'XADD with MAXLEN',
    command: ['XADD', 'stream', 'MAXLEN', '~', '10000', '*', 'kind', 'click', 'item', randomNumber],
  },
  eval: { words: 'EVAL of a rate limiter', command: ['EVAL', rateLimiter, '1', `rate:${randomNumber}`] },
}
