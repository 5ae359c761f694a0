// Careless and hostile Redis clients, against the limits of docs/use/redis.md.
import { setTimeout as sleep } from 'node:timers/promises'
import { writeReply } from '../../src/redis/codec/index.ts'
import type { Attack, AttackKind } from './attack.ts'
import type { HostileSocket } from './socket.ts'

export type RedisAttackName =
  | 'redis huge lengths'
  | 'redis unfinished requests'
  | 'redis endless transactions'
  | 'redis slow readers'
  | 'redis slow subscribers'
  | 'redis blocked clients'
  | 'redis costly patterns'
  | 'redis endless scripts'

const mebibyte = 1024 * 1024
const largeValue = 'v'.repeat(mebibyte)
/** The server must refuse a transaction before it has queued as much as all clients together may hold. */
const queuedBytesMax = 300 * mebibyte
const outcomeDeadlineMs = 30_000

const request = (...words: string[]): Uint8Array => Buffer.from(writeReply(words, 2), 'latin1')
const repeated = (count: number, bytes: Uint8Array): Uint8Array => Buffer.alloc(count * bytes.length, bytes)

/** A connection that reads all replies, and remembers the last ones. */
class Reader {
  readonly socket: HostileSocket
  text = ''
  hasError = false
  readonly #attack: Attack
  #wake: () => void = () => undefined

  constructor(attack: Attack) {
    this.#attack = attack
    this.socket = attack.openRedis((bytes) => {
      this.text = (this.text + Buffer.from(bytes).toString('latin1')).slice(-4_096)
      this.hasError ||= /^-/m.test(this.text)
      this.#wake()
    })
  }

  /** Resolves with true when the server has replied to these requests, with false when the connection or the time has ended. */
  run(...requests: Uint8Array[]): Promise<boolean> {
    return this.#runUntil(this.#attack.untilEnd(), requests)
  }

  /** For requests whose outcome is judged: the end of the attack does not cut them short. */
  runToEnd(...requests: Uint8Array[]): Promise<boolean> {
    return this.#runUntil(sleep(outcomeDeadlineMs, undefined, { ref: false }), requests)
  }

  async #runUntil(end: Promise<void>, requests: readonly Uint8Array[]): Promise<boolean> {
    this.text = ''
    const isDone = (): boolean => this.text.endsWith('+PONG\r\n')
    const done = new Promise<void>((resolve) => {
      this.#wake = () => isDone() && resolve()
    })
    void this.socket.write(...requests, request('PING'))
    await Promise.race([done, this.socket.closed, end])
    return isDone()
  }
}

const hugeLengths = ['*1\r\n$2147483647\r\n', '*999999999999\r\n', '*1\r\n$-5\r\n', 'x'.repeat(100_000)]

function sendHugeLengths(attack: Attack): Promise<void> {
  return attack.repeat(8, async (round) => {
    const reader = new Reader(attack)
    const start = hugeLengths[round % hugeLengths.length] ?? ''
    await reader.runToEnd(Buffer.from(start))
    attack.actions++
    if (!reader.socket.isClosed) attack.problem(`the server accepted ${start.slice(0, 20)}`)
  })
}

/** Each client stays below the limit of one request, but all together exceed that of the node. */
function sendUnfinishedRequests(attack: Attack): Promise<void> {
  const argument = Buffer.from(`$${mebibyte}\r\n${largeValue}\r\n`)
  return attack.repeat(40, async () => {
    const { socket } = new Reader(attack)
    await socket.write(Buffer.from('*100\r\n$4\r\nMSET\r\n'))
    for (let i = 0; i < 50 && !socket.isClosed && !attack.isOver; i++, attack.actions++)
      await Promise.race([socket.write(argument), attack.untilEnd()])
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

function queueForever(attack: Attack): Promise<void> {
  const write = request('SET', 'hostile:queued', largeValue)
  return attack.repeat(8, async () => {
    const reader = new Reader(attack)
    const { socket } = reader
    await socket.write(request('MULTI'))
    while (!socket.isClosed && !reader.hasError && !attack.isOver) {
      await Promise.race([socket.write(write), attack.untilEnd()])
      attack.actions++
      if (socket.bytesSent <= queuedBytesMax) continue
      attack.problem(`the server queued ${queuedBytesMax} bytes after MULTI`)
      break
    }
    socket.destroy()
    await socket.closed
  })
}

async function readNothing(attack: Attack): Promise<void> {
  await new Reader(attack).run(request('SET', 'hostile:large', largeValue))
  const reads = repeated(500, request('GET', 'hostile:large'))
  await attack.repeat(100, async () => {
    const socket = attack.openRedis()
    await socket.write(reads)
    attack.actions += 500
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

async function publishToSlowSubscribers(attack: Attack): Promise<void> {
  for (let i = 0; i < attack.count(100); i++) await attack.openRedis().write(request('SUBSCRIBE', 'hostile'))
  const publisher = new Reader(attack)
  const messages = repeated(10, request('PUBLISH', 'hostile', 'm'.repeat(100_000)))
  while (await publisher.run(messages)) attack.actions += 10
  if (publisher.socket.isClosed) attack.problem('the publisher was disconnected in place of the subscribers')
  await attack.untilEnd()
}

/** Clients that wait for many keys and leave: nothing of them may stay. */
function blockAndLeave(attack: Attack): Promise<void> {
  const keys = Array.from({ length: 200 }, (_, i) => `hostile:{queue}:${i}`)
  const wait = request('BZPOPMIN', ...keys, '0')
  return attack.repeat(20, async () => {
    const readers = Array.from({ length: 50 }, () => new Reader(attack))
    await Promise.all(readers.map((reader) => reader.run()))
    await Promise.all(readers.map(({ socket }) => socket.write(wait)))
    for (const { socket } of readers) socket.destroy()
    attack.actions += readers.length
  })
}

/** Patterns that need exponential time with backtracking, and quadratic time without. */
function matchCostlyPatterns(attack: Attack): Promise<void> {
  const name = 'a'.repeat(30_000)
  const patterns = [`${'*a'.repeat(40)}b`, `*${'a'.repeat(15_000)}b*`, `*${'?'.repeat(15_000)}b*`]
  return attack.repeat(4, async (round) => {
    const pattern = patterns[round % patterns.length] ?? ''
    const [subscriber, publisher] = [new Reader(attack), new Reader(attack)]
    await subscriber.socket.write(request('PSUBSCRIBE', pattern))
    await publisher.run(request('SET', name, '1'), request('KEYS', pattern), request('PUBLISH', name, 'm'))
    attack.actions++
    for (const { socket } of [subscriber, publisher]) socket.destroy()
  })
}

/** The server must end each script, undo its write, and serve others between two scripts of a pipeline. */
function runEndlessScripts(attack: Attack): Promise<void> {
  const script = request(
    'EVAL',
    "redis.call('set', KEYS[1], 'half') while true do end",
    '1',
    'hostile:script',
  )
  return attack.repeat(1, async () => {
    const reader = new Reader(attack)
    await reader.runToEnd(repeated(3, script), request('GET', 'hostile:script'))
    if (!reader.hasError) attack.problem('an endless script got no error')
    if (reader.text.includes('\r\nhalf\r\n')) attack.problem('a script that was ended has left its write')
    attack.actions += 3
    reader.socket.destroy()
  })
}

export const redisAttacks: Readonly<Record<RedisAttackName, AttackKind>> = {
  'redis huge lengths': { unit: 'lengths', run: sendHugeLengths },
  'redis unfinished requests': { unit: 'arguments of 1 MiB', run: sendUnfinishedRequests },
  'redis endless transactions': { unit: 'writes of 1 MiB queued', run: queueForever },
  'redis slow readers': { unit: 'replies of 1 MiB requested', run: readNothing },
  'redis slow subscribers': { unit: 'messages of 100 kB', run: publishToSlowSubscribers },
  'redis blocked clients': { unit: 'clients blocked on 200 keys', run: blockAndLeave },
  'redis costly patterns': { unit: 'patterns', run: matchCostlyPatterns },
  'redis endless scripts': { unit: 'scripts', run: runEndlessScripts },
}
