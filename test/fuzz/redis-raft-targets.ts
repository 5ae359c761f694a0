// What members send each other about the consistent Redis databases, and what they store of them.

import { ByteReader, finish } from '../../src/base/util/index.ts'
import { batchOf, type Client, Request } from '../../src/redis/server/index.ts'
import { type LogRecord, partsOf, RedisMachine } from '../../src/redis-raft/log/index.ts'
import * as messages from '../../src/redis-raft/service/messages.ts'
import { Replica } from '../support/redis-replica.ts'
import type { FuzzTarget } from './target.ts'

const refusals = ['frame-malformed', 'format-unsupported'] as const
const nothing = (): void => undefined

const writes = [
  ['SET a text EX 100', 'SETRANGE r 300 x', 'VSET v 0 one', 'DEL a', 'SWAPDB 0 1', 'FLUSHALL'],
  ['SADD s m', 'HSET h f v g w', 'HEXPIRE h 100 FIELDS 1 f', 'ZADD z 1.5 m', 'RPUSH l a b', 'LPOP l'],
  ['XADD x 1-0 f v', 'XGROUP CREATE x g 0', 'XREADGROUP GROUP g c STREAMS x >', 'XACK x g 1-0'],
]

export function redisRaftTargets(): FuzzTarget[] {
  const chunks = writes.flatMap((lines) => {
    const replica = new Replica()
    for (const line of lines) replica.run(line)
    return [...replica.dataset.seal().chunks()]
  })
  const entries = chunks.flatMap((effects) => {
    const records: readonly LogRecord[] = [
      { effects },
      { notice: { kind: 1, strings: ['channel', 'text'] } },
      { result: { run: 7, sequence: 2, replies: Uint8Array.of(0, 0) } },
    ]
    return [...partsOf(records, { term: 1, sequence: 1, timeMs: 5, checksum: 0, partBytesMax: 4_096 })]
  })
  const apply = (command: Uint8Array): RedisMachine => {
    const machine = newMachine()
    machine.apply({ index: 1, term: 1, timeMs: 0, command })
    return machine
  }
  const source = apply(entries[1] as Uint8Array).openSnapshot()
  const snapshot: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) snapshot.push(chunk)
  return [
    { name: 'redis.effects', seeds: chunks, read: (input) => void new Replica().apply([input]), refusals },
    { name: 'redis.commit-unit', seeds: entries, read: (input) => void apply(input), refusals },
    {
      name: 'redis.dataset-snapshot',
      seeds: snapshot,
      read: (input) => newMachine().beginRestore().write(input),
      refusals,
    },
    ...callTargets(),
  ]
}

function callTargets(): FuzzTarget[] {
  const client = {
    version: 3,
    name: 'app',
    link: { id: 9, remote: 'host:1' },
    login: { accessCount: 5 },
    server: { firstConsistent: 0 },
    status: { isNoTouch: true },
    isInternal: false,
    isNoLoop: true,
    tracksScripts: false,
  }
  const call = {
    client: client as Client,
    batches: [batchOf([new Request(['GET', 'a']), new Request(['EVAL', '', '0'])], true)],
    databaseNumber: 1,
    watchCount: 1,
    user: 'ann',
    form: 'structured',
    isResumed: true,
    slotEnd: 0,
    lateSinceMs: undefined,
  } as const
  const head = { group: 1, node: 2n, run: 7, term: 3, number: 4 }
  const uses = Uint8Array.of(1, 2, 97, 98, 15, 0)
  const replies = [null, 'text', [1, { double: 1.5 }], { error: 'ERR no' }]
  return [
    {
      name: 'redis.call',
      seeds: [
        messages.writeMessage({ ...head, type: 'call', call }),
        messages.writeMessage({
          ...head,
          type: 'calls',
          calls: [4, 5].map((sequence) => ({ sequence, call })),
        }),
        messages.writeMessage({ ...head, type: 'poll' }),
        messages.writeMessage({ ...head, type: 'tail', tail: { after: 8, open: new Set([4]) } }),
        messages.writeMessage({ ...head, type: 'report', uses }),
      ],
      read: (bytes) => finish(messages.readMessage(bytes).call),
      refusals,
    },
    {
      name: 'redis.call-response',
      seeds: (['structured', undefined] as const).map((form) =>
        finish(messages.encodeReplies(replies, { ...call, form })),
      ),
      read: messages.readResponse,
      refusals,
    },
    {
      name: 'redis.bundle-response',
      seeds: [
        messages.writeResponses([
          finish(messages.encodeReplies(replies, call)),
          messages.writeStatus('pending'),
        ]),
      ],
      read: messages.readResponses,
      refusals,
    },
    {
      name: 'redis.uses',
      seeds: [uses],
      read: (bytes) => messages.readUses(new ByteReader(bytes), Number.POSITIVE_INFINITY),
      refusals,
    },
    { name: 'redis.roll', seeds: [messages.writeRoll([1, 300])], read: messages.readRoll, refusals },
  ]
}

function newMachine(): RedisMachine {
  const listener = {
    termBegan: nothing,
    skipped: nothing,
    notice: nothing,
    result: nothing,
    applied: nothing,
  }
  return new RedisMachine(new Replica().dataset, listener)
}
