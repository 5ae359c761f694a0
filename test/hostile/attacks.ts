import { setTimeout as sleep } from 'node:timers/promises'
import { frameFlag, frameType, type http2Error, windowBytesMax } from '../../src/net/http2/frame.ts'
import { methods } from '../support/etcd-messages.ts'
import { prefixRange } from '../support/keys.ts'
import { encode } from '../support/protobuf.ts'
import { Attack, type AttackKind, type AttackPlan, type AttackReport } from './attack.ts'
import { type HttpAttackName, httpAttacks } from './http-attacks.ts'
import { type KafkaAttackName, kafkaAttacks } from './kafka-attacks.ts'
import { type RedisAttackName, redisAttacks } from './redis-attacks.ts'
import { callHeaders, frame, many, messageData, opening } from './socket.ts'

export type AttackName =
  | 'rapid reset'
  | 'continuation flood'
  | 'ping flood'
  | 'settings flood'
  | 'empty frames'
  | 'huge lengths'
  | 'slow readers'
  | 'slow windows'
  | 'unfinished messages'
  | 'new connections'
  | 'idle connections'
  | 'leaving connections'
  | 'half-open handshakes'
  | RedisAttackName
  | KafkaAttackName
  | HttpAttackName

/** Prefix of the keys that large responses consist of. The caller creates them. */
export const bigPrefix = '/hostile/big/'

const clientsPerFlood = 8
/** The server must end a flood before it has sent this much. */
const floodBytesMax = 64 * 1024 * 1024
const rangePath = methods.range.path
const none = new Uint8Array(0)
const bigRange = encode(prefixRange(bigPrefix), methods.range.request)

/**
 * Sends batches until the server ends the connection, which it must do with `code`. Then it connects again at once, as an
 * attacker would.
 */
function flood(
  code: keyof typeof http2Error,
  batch: (round: number) => Uint8Array,
  { actionsPerBatch, first = none }: { actionsPerBatch: number; first?: Uint8Array },
) {
  // Encode each batch once: on a shared machine, the attackers' CPU time is taken from the server.
  const batches: Uint8Array[] = []
  return (attack: Attack): Promise<void> =>
    attack.repeat(clientsPerFlood, async () => {
      const socket = attack.open()
      await socket.write(opening(), first)
      let bytes = 0
      for (let round = 0; !socket.isClosed && !attack.isOver; round++) {
        const frames = batches[round] ?? batch(round)
        batches[round] = frames
        bytes += frames.length
        await Promise.race([socket.write(frames), attack.untilEnd()])
        attack.actions += actionsPerBatch
        if (bytes > floodBytesMax) {
          attack.problem(`the server accepted ${floodBytesMax} bytes`)
          socket.destroy()
        }
      }
      await Promise.race([socket.closed, attack.untilEnd()])
      const { goAway } = socket
      if (goAway !== undefined && goAway !== code) attack.problem(`ended with ${goAway} and not ${code}`)
    })
}

const resetsPerBatch = 500
const rapidReset = flood(
  'enhanceYourCalm',
  (round) =>
    Buffer.concat(
      Array.from({ length: resetsPerBatch }, (_, i) => {
        const stream = 2 * (round * resetsPerBatch + i) + 1
        return Buffer.concat([
          callHeaders(stream, rangePath),
          frame(frameType.rstStream, 0, stream, Buffer.alloc(4)),
        ])
      }),
    ),
  { actionsPerBatch: resetsPerBatch },
)

const continuationFlood = flood(
  'enhanceYourCalm',
  () => many(1_000, frame(frameType.continuation, 0, 1, Buffer.from([0, 1, 0x61, 1, 0x62]))),
  { actionsPerBatch: 1_000, first: frame(frameType.headers, 0, 1, none) },
)

const pingFlood = flood('enhanceYourCalm', () => many(2_000, frame(frameType.ping, 0, 0, Buffer.alloc(8))), {
  actionsPerBatch: 2_000,
})

/** Each frame changes the windows of all open streams as often as possible. */
const settingsFlood = flood(
  'enhanceYourCalm',
  () => {
    const settings = Buffer.concat(
      Array.from({ length: 1_365 }, () => Buffer.from([0, 4, 0, 1, 0, 0, 0, 4, 0, 2, 0, 0])),
    )
    return many(10, frame(frameType.settings, 0, 0, settings))
  },
  {
    actionsPerBatch: 10,
    first: Buffer.concat(Array.from({ length: 4_000 }, (_, i) => callHeaders(2 * i + 1, rangePath))),
  },
)

const emptyFlood = flood('enhanceYourCalm', () => many(2_000, frame(frameType.data, 0, 1, none)), {
  actionsPerBatch: 2_000,
  first: callHeaders(1, rangePath),
})

/** Lengths and integers that claim much memory. */
const hugeLengths: readonly { readonly bytes: Uint8Array; readonly end: string }[] = [
  { bytes: Buffer.from([0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 1]), end: 'goAway frameSizeError' },
  // A literal with a name of 2^27 bytes, a length that never ends, and a table of a million bytes.
  { bytes: headersOf([0x40, 0x7f, 0x81, 0xff, 0xff, 0x3f]), end: 'goAway compressionError' },
  { bytes: headersOf([0x40, 0x7f, ...new Array<number>(40).fill(0xff)]), end: 'goAway compressionError' },
  { bytes: headersOf([0x3f, 0xe1, 0xff, 0x3f]), end: 'goAway compressionError' },
  // A field of 4,000 bytes is inserted into the table, then named 8,000 times.
  {
    bytes: headersOf([
      0x40,
      1,
      0x78,
      0x7f,
      0xa1,
      0x1e,
      ...many(4_000, Buffer.from('y')),
      ...many(8_000, Uint8Array.of(0xbe)),
    ]),
    end: 'reset enhanceYourCalm',
  },
  { bytes: messageCall(0xffff_ffff), end: 'status 8' },
  { bytes: messageCall(2_097_153), end: 'status 8' },
]

function headersOf(block: readonly number[]): Uint8Array {
  return frame(frameType.headers, frameFlag.endHeaders, 1, Uint8Array.from(block))
}

function messageCall(claimedBytes: number): Uint8Array {
  return Buffer.concat([callHeaders(1, rangePath), messageData(1, Buffer.alloc(3), { claimedBytes })])
}

async function sendHugeLengths(attack: Attack): Promise<void> {
  await attack.repeat(clientsPerFlood, async (round) => {
    const { bytes, end } = hugeLengths[round % hugeLengths.length] as (typeof hugeLengths)[number]
    const socket = attack.open()
    await socket.write(opening(), bytes)
    attack.actions++
    const until = performance.now() + 10_000
    const found = (): string | undefined => {
      if (socket.goAway !== undefined) return `goAway ${socket.goAway}`
      if (socket.status !== undefined) return `status ${socket.status}`
      return socket.reset === undefined ? undefined : `reset ${socket.reset}`
    }
    while (found() === undefined && !socket.isClosed && performance.now() < until) await sleep(5)
    const result = found() ?? (socket.isClosed ? end : 'nothing')
    if (result !== end) attack.problem(`a length was answered with ${result} and not ${end}`)
    socket.destroy()
  })
}

/** Requests large responses on all streams, opens every window, and reads nothing. */
async function readNothing(attack: Attack): Promise<void> {
  await attack.repeat(50, async () => {
    const socket = attack.open(false)
    const grant = Buffer.alloc(4)
    grant.writeUInt32BE(windowBytesMax - 65_535)
    await socket.write(opening(windowBytesMax), frame(frameType.windowUpdate, 0, 0, grant))
    for (let stream = 1; stream < 400 && !socket.isClosed && !attack.isOver; stream += 2) {
      await socket.write(callHeaders(stream, rangePath), messageData(stream, bigRange, { isEnd: true }))
      attack.actions++
    }
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

/** Large responses wait for the closed window of the connection, while the windows of the streams open byte by byte. */
async function openWindowsSlowly(attack: Attack): Promise<void> {
  const streams = 500
  const grants = Buffer.concat(
    Array.from({ length: streams }, (_, i) =>
      frame(frameType.windowUpdate, 0, 2 * i + 1, Buffer.from([0, 0, 0, 1])),
    ),
  )
  await attack.repeat(4, async () => {
    const socket = attack.open()
    await socket.write(opening())
    for (let i = 0; i < streams && !attack.isOver; i++) {
      await socket.write(callHeaders(2 * i + 1, rangePath), messageData(2 * i + 1, bigRange, { isEnd: true }))
    }
    while (!attack.isOver && !socket.isClosed) {
      await socket.write(grants)
      attack.actions += streams
    }
  })
}

/** Sends the start of large messages on many streams. */
async function sendPartialMessages(attack: Attack): Promise<void> {
  const part = Buffer.alloc(16_000)
  await attack.repeat(50, async () => {
    const socket = attack.open()
    await socket.write(opening())
    for (let stream = 1; stream < 400 && !socket.isClosed && !attack.isOver; stream += 2) {
      await socket.write(
        callHeaders(stream, rangePath),
        messageData(stream, part, { claimedBytes: 1_500_000 }),
      )
      for (let i = 0; i < 50; i++) await socket.write(frame(frameType.data, 0, stream, part))
      attack.actions++
    }
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

/** Opens connections that send SETTINGS and nothing else. */
async function openIdle(attack: Attack): Promise<void> {
  const batchSize = 100
  for (let opened = 0; opened < attack.count(10_000) && !attack.isOver; opened += batchSize) {
    await Promise.all(
      Array.from({ length: Math.min(batchSize, attack.count(10_000)) }, () => attack.open().write(opening())),
    )
    attack.actions += batchSize
  }
}

async function openConnections(attack: Attack): Promise<void> {
  await openIdle(attack)
  await attack.untilEnd()
}

const partialHandshakes = [
  '',
  'PRI * HT',
  'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
  'GET /health HTTP/1.1\r\nx: ',
  '\x16\x03\x01',
]

/** Opens connections that never complete a request. */
async function sendPartialHandshakes(attack: Attack): Promise<void> {
  await attack.repeat(2_000, async (round) => {
    const socket = attack.open()
    await socket.write(Buffer.from(partialHandshakes[round % partialHandshakes.length] as string, 'latin1'))
    attack.actions++
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

async function disconnectAtOnce(attack: Attack): Promise<void> {
  attack.disconnect()
  await attack.untilEnd()
}

const attacks: Readonly<Record<AttackName, AttackKind>> = {
  'rapid reset': { unit: 'calls reset', run: rapidReset },
  'continuation flood': { unit: 'frames', run: continuationFlood },
  'ping flood': { unit: 'frames', run: pingFlood },
  'settings flood': { unit: 'frames of 1,365 settings', run: settingsFlood },
  'empty frames': { unit: 'frames', run: emptyFlood },
  'huge lengths': { unit: 'lengths', run: sendHugeLengths },
  'slow readers': { unit: 'ranges of 1 MiB requested', run: readNothing },
  'slow windows': { unit: 'windows enlarged by a byte', run: openWindowsSlowly },
  'unfinished messages': { unit: 'messages of 0.8 MB started', run: sendPartialMessages },
  'new connections': { unit: 'connections', run: openConnections },
  'idle connections': {
    unit: 'connections',
    prepare: openIdle,
    run: (attack) => attack.untilEnd(),
    keepsConnections: true,
  },
  'leaving connections': { unit: 'connections', prepare: openIdle, run: disconnectAtOnce },
  'half-open handshakes': { unit: 'connections', run: sendPartialHandshakes },
  ...redisAttacks,
  ...kafkaAttacks,
  ...httpAttacks,
}
export const attackNames: readonly AttackName[] = Object.keys(attacks) as AttackName[]

/** Prepares an attack. The returned function runs it. */
export async function prepareAttack(
  name: AttackName,
  plan: AttackPlan,
): Promise<() => Promise<AttackReport>> {
  const attack = new Attack(plan)
  const { unit, prepare, run, keepsConnections } = attacks[name]
  await prepare?.(attack)
  return async () => {
    attack.begin()
    await run(attack)
    const report = attack.report(unit)
    if (keepsConnections !== true) attack.disconnect()
    return report
  }
}
