// What Redis clients send: to the decoder alone, and to a whole node in this process.
import { once } from 'node:events'
import { connect } from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import { bytesFromLatin1, SeededRandom, stringOf, type Text } from '../../src/base/util/index.ts'
import { openQuorate, type Quorate } from '../../src/index.ts'
import { RequestReader, writeReply } from '../../src/redis/codec/index.ts'
import { drawGroupRequest } from '../clients/redis/draw-group-request.ts'
import { drawOtherRequest } from '../clients/redis/draw-other-request.ts'
import { drawRequest } from '../clients/redis/draw-request.ts'
import { drawStreamRequest } from '../clients/redis/draw-stream-request.ts'
import type { FuzzTarget } from './target.ts'

type Requests = readonly (readonly string[])[]

const limits = { stringSizeMax: 1 << 20, argumentCountMax: 1 << 20 }

/** Sessions with state in the connection. Requests for data are drawn. */
const sessions: readonly string[] = [
  'HELLO 3 SETNAME a; CLIENT INFO; HSET h f 1.5; HGETALL h; ZADD z 1 a; ZRANGE z 0 -1 WITHSCORES; RESET; SELECT 0',
  'WATCH a b; GET a; MULTI; INCR a; LPUSH b x; BLPOP b c 0; EXEC; MULTI; NONSENSE; EXEC; MULTI; DISCARD; UNWATCH',
  'SUBSCRIBE a b; PSUBSCRIBE [a-c]*?; PING; GET a; UNSUBSCRIBE; PUNSUBSCRIBE; PUBLISH a b; PUBSUB NUMSUB a',
  'HELLO 3; SUBSCRIBE a; PUBLISH a b; MULTI; PUBLISH a c; EXEC; PUBSUB CHANNELS *; QUIT',
  "EVAL return{KEYS[1],ARGV[1],redis.call('incr',KEYS[1])} 1 a b; SCRIPT LOAD return(1); SCRIPT EXISTS a; SCRIPT FLUSH",
  'AUTH a b; ACL WHOAMI; CLIENT SETNAME a; CLIENT LIST; CONFIG GET *; COMMAND COUNT; COMMAND GETKEYS SET a b; INFO keyspace',
  'SET a 1 NX PX 10000; VGET a; PEEK a 0; SCAN 0 MATCH * COUNT 10; WAIT 0 1; XREAD BLOCK 1 STREAMS s $; BZPOPMIN z 0',
]

const encode = (requests: Requests): Uint8Array =>
  bytesFromLatin1(requests.map((args) => writeReply(args, 2)).join(''))

/** Inline commands have no lengths, so a changed byte changes an argument and not the framing. */
function encodeInline(requests: Requests): Uint8Array {
  const hex = (character: string): string => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
  const quote = (arg: string): string =>
    /^[!#-&(-~]+$/.test(arg) ? arg : `"${arg.replaceAll(/[^ !#-[\]-~]/g, hex)}"`
  return bytesFromLatin1(requests.map((args) => `${args.map(quote).join(' ')}\r\n`).join(''))
}

/** What clients send in whole sessions. */
export function redisConversations(): Uint8Array[] {
  const random = new SeededRandom(1)
  const written = sessions.map((session) => session.split('; ').map((line) => line.split(' ')))
  const draws = [drawRequest, drawRequest, drawRequest, drawOtherRequest, drawStreamRequest, drawGroupRequest]
  const drawn = [...draws, ...draws].map((draw) => Array.from({ length: 30 }, () => draw(random)))
  return [...written.map(encode), ...[...written, ...drawn].map(encodeInline)]
}

export function redisTargets(): FuzzTarget[] {
  const seeds = redisConversations()
  const node = new FuzzedNode()
  return [
    {
      name: 'redis.requests',
      seeds: [...seeds.slice(0, 2), bytesFromLatin1(`SET "a\\x00\\n" 'b\\'c'\n*0\r\n*-1\r\n\r\nPING\r\n`)],
      read: (input) => readRequests(input, input.length),
      refusals: [],
      judge: judgeRequests,
    },
    {
      name: 'redis.session',
      seeds,
      isSlow: true,
      end: () => node.end(),
      read: (input) => node.converse(input),
      refusals: [],
      judge: ({ problem }: Conversation) => problem,
    },
  ]
}

interface Decoded {
  readonly requests: Requests
  readonly problem: string | undefined
}

function readRequests(input: Uint8Array, chunkBytes: number): Decoded {
  const reader = new RequestReader<Text>(limits, (name) => name.length % 2 === 1)
  const requests: (readonly Text[])[] = []
  for (let at = 0; at < input.length; at += chunkBytes) {
    reader.push(input.subarray(at, at + chunkBytes))
    if (at % 2 === 1) reader.readAhead(3)
    for (let args = reader.next(); args !== undefined; args = reader.next()) requests.push(args)
  }
  return { requests: requests.map((args) => args.map(stringOf)), problem: reader.problem }
}

function judgeRequests(decoded: Decoded, input: Uint8Array): string | undefined {
  for (const size of [1, 7])
    if (!isDeepStrictEqual(readRequests(input, size), decoded))
      return `reads chunks of ${size} bytes differently`
  const again = encode(decoded.requests)
  return isDeepStrictEqual(readRequests(again, again.length).requests, decoded.requests)
    ? undefined
    : 'decodes its own output to another value'
}

interface Conversation {
  readonly problem: string | undefined
  /** The first word of each distinct error, so that the fuzzer keeps inputs with new ones. */
  readonly errors: Readonly<Record<string, string>>
}

/** A node in memory, which starts with the first input. */
class FuzzedNode {
  #opened: Promise<Quorate> | undefined
  #failure: string | undefined

  /** Sends the input on a new connection to an empty database, and reads until the server has closed it. */
  async converse(input: Uint8Array): Promise<Conversation> {
    this.#opened ??= this.#open()
    const port = Number(new URL((await this.#opened).redisUrl ?? '').port)
    const replies = await antiEntropy(port, input)
    const flushed = await antiEntropy(port, encode([['FLUSHALL']]))
    const failure = this.#failure ?? (flushed === '+OK\r\n' ? undefined : `the next client gets "${flushed}"`)
    if (failure !== undefined) await this.end()
    const errors = (replies.match(/(?<=^-[A-Z]+ )[a-zA-Z]+/gm) ?? []).sort().map((arg) => [arg, arg])
    return { problem: failure ?? malformedIn(replies), errors: Object.fromEntries(errors) }
  }

  async end(): Promise<void> {
    const opened = this.#opened
    this.#opened = undefined
    await (await opened)?.close()
    this.#failure = undefined
  }

  #open(): Promise<Quorate> {
    return openQuorate({
      listenRedis: 0,
      // `SELECT` reaches the other mode.
      redisMode: 'always-writable',
      onFailed: (error) => {
        this.#failure ??= `the node fails: ${error instanceof Error ? error.stack : error}`
      },
      logger: {
        log: (level, event, fields) => {
          if (level === 'error') this.#failure ??= `logs ${event}: ${Object.values(fields ?? {}).join(' ')}`
        },
      },
    })
  }
}

async function antiEntropy(port: number, input: Uint8Array): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  let text = ''
  socket.setEncoding('latin1').on('data', (chunk) => {
    text += chunk
  })
  socket.end(input)
  // After a malformed request, the server closes with unread bytes, which resets the connection.
  await once(socket, 'close').catch(() => undefined)
  return text
}

/** Checks the framing of RESP2 and RESP3. A line break in an error would make a client read a reply that was never sent. */
function malformedIn(replies: string): string | undefined {
  const head = /([-+,(][^\r\n]*|:-?\d+|_|#[tf])\r\n|([$=*~>%])(-1|\d+)\r\n/y
  let missing = 0
  while (head.lastIndex < replies.length) {
    const at = head.lastIndex
    const [whole, , type = '', count = '0'] = head.exec(replies) ?? []
    if (whole === undefined) return `replies ${JSON.stringify(replies.slice(Math.max(0, at - 60), at + 40))}`
    missing = Math.max(0, missing - 1)
    if (type === '' || count === '-1') continue
    if (!'$='.includes(type)) missing += Number(count) * (type === '%' ? 2 : 1)
    else {
      head.lastIndex += Number(count) + 2
      if (!replies.startsWith('\r\n', head.lastIndex - 2)) return 'replies a string of another length'
    }
  }
  return missing === 0 ? undefined : 'replies an array that lacks elements'
}
