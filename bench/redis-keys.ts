// Small keys of each type, as applications have them, and how a server is filled with them.
import { connect } from 'node:net'
import { writeReply } from '../src/redis/codec/index.ts'
import { eventually, type ProcessNode } from '../test/processes/harness.ts'
import { type RedisPlace, withRedis } from '../test/support/redis-client.ts'

export interface KeyShape {
  /** What these keys are, in the plural. */
  readonly words: string
  /** The request that creates the key with this number. Its reply has one line. */
  requestOf(number: number): readonly string[]
}

export type ShapeName = 'string' | 'hash' | 'set' | 'zset' | 'list' | 'job'

const five = [0, 1, 2, 3, 4]
const firstMs = 1_790_000_000_000
const requestsPerWrite = 500
/** The server has the next requests while the replies to the earlier ones travel. */
const waitingCountMax = 4 * requestsPerWrite
const silenceMsMax = 60_000

export const keyShapes: Readonly<Record<ShapeName, KeyShape>> = {
  string: {
    words: 'strings of 100 bytes with a TTL',
    requestOf: (n) => ['SET', `session:${n}`, `${n}`.padEnd(100, '.'), 'EX', '86400'],
  },
  hash: {
    words: 'hashes of five fields',
    requestOf: (n) => [
      ...['HSET', `user:${n}`, 'name', `name ${n}`, 'mail', `u${n}@example.com`, 'plan', 'free'],
      ...['visits', `${n % 500}`, 'seen', `${firstMs + n}`],
    ],
  },
  set: {
    words: 'sets of five',
    requestOf: (n) => ['SADD', `tags:${n}`, ...five.map((i) => `tag${(n + 977 * i) % 10_000}`)],
  },
  zset: {
    words: 'sorted sets of five',
    requestOf: (n) => ['ZADD', `rate:${n}`, ...five.flatMap((i) => [`${firstMs + n + i}`, `call-${n}-${i}`])],
  },
  list: {
    words: 'lists of five',
    requestOf: (n) => ['RPUSH', `recent:${n}`, ...five.map((i) => `item:${n + i}`)],
  },
  job: {
    words: 'hashes of a BullMQ job',
    requestOf: (n) => [
      ...['HSET', `bull:mails:${n}`, 'name', 'welcome', 'timestamp', `${firstMs + n}`],
      ...['data', `{"to":"u${n}@example.com","template":"welcome","language":"en"}`],
      ...['opts', '{"attempts":3,"backoff":{"type":"exponential","delay":1000}}'],
      ...['delay', '0', 'priority', '0'],
    ],
  },
}

/** Creates the keys from `first` on, in one pipeline. Rejects if a reply is an error. */
export async function fillRedis(
  { host, redisPort }: RedisPlace,
  { requestOf }: Pick<KeyShape, 'requestOf'>,
  count: number,
  first = 0,
): Promise<void> {
  const socket = connect(redisPort, host).setEncoding('latin1')
  socket.setTimeout(silenceMsMax, () => socket.destroy(new Error(`no reply within ${silenceMsMax} ms`)))
  let [sentCount, repliedCount] = [0, 0]
  const send = (): void => {
    while (sentCount < count && sentCount - repliedCount < waitingCountMax) {
      const end = Math.min(count, sentCount + requestsPerWrite)
      let text = ''
      for (; sentCount < end; sentCount++) text += writeReply(requestOf(first + sentCount), 2)
      socket.write(text, 'latin1')
    }
  }
  send()
  let begun = ''
  for await (const text of socket) {
    const lines = `${begun}${text}`.split('\n')
    begun = lines.pop() ?? ''
    const error = lines.find((line) => line.startsWith('-'))
    if (error !== undefined) throw new Error(`near key ${first + repliedCount}: ${error}`)
    repliedCount += lines.length
    if (repliedCount === count) return
    send()
  }
  throw new Error(`the server closed the connection after ${repliedCount} keys`)
}

/** Starts a node that was killed, and resolves when it serves its keys. Rejects if it has another number of them. */
export async function startWithKeys(
  node: ProcessNode,
  place: RedisPlace,
  count: number,
  deadlineMs: number,
): Promise<void> {
  node.start()
  const countKeys = async (): Promise<unknown> =>
    node.isRunning ? withRedis(place, (redis) => redis.must('DBSIZE')) : 'no'
  const found = await eventually('reply to DBSIZE', countKeys, deadlineMs)
  if (found !== count)
    throw new Error(`${node.name} has ${found} keys instead of ${count}:\n${node.lastLogLines(20)}`)
}

/** A number in the reply to INFO. */
export async function infoNumberAt(place: RedisPlace, section: string, field: string): Promise<number> {
  const text = String(await withRedis(place, (redis) => redis.must(['INFO', section])))
  const [, value] = new RegExp(`^${field}:(\\d+)`, 'm').exec(text) ?? []
  if (value === undefined) throw new Error(`INFO ${section} has no ${field}`)
  return Number(value)
}
