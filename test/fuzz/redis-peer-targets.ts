// What members send each other about Redis data, and what they store of it.

import { ByteReader, ByteWriter, concatBytes } from '../../src/base/util/index.ts'
import { decodeCoreMembers, encodeCoreMembers } from '../../src/cluster/nodes/core-members.ts'
import { decodeDataMembers, encodeDataMembers } from '../../src/cluster/nodes/data-members.ts'
import { HybridClock } from '../../src/redis/clocks/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { CrdtKeyspace, execute } from '../../src/redis/commands/index.ts'
import { CrdtMap, readUpdate, type Update, writeUpdate } from '../../src/redis/crdt/index.ts'
import { Request } from '../../src/redis/server/index.ts'
import * as antiEntropy from '../../src/redis-leaderless/anti-entropy/messages.ts'
import * as backup from '../../src/redis-leaderless/backup/messages.ts'
import * as copies from '../../src/redis-leaderless/cas/copy-codec.ts'
import * as paxos from '../../src/redis-leaderless/cas/rpc-codec.ts'
import { SlotAcceptors, type SlotRequest } from '../../src/redis-leaderless/paxos/index.ts'
import * as placing from '../../src/redis-leaderless/rebalance/messages.ts'
import { decodePlacement, encodePlacement, type Placement } from '../../src/redis-leaderless/ring/index.ts'
import * as routing from '../../src/redis-leaderless/routing/forwarded-batch.ts'
import * as stored from '../../src/redis-leaderless/store/crdt-machine.ts'
import { partVersion } from '../../src/redis-leaderless/store/log-entry.ts'
import { Writer } from '../../src/redis-leaderless/store/writer.ts'
import type { FuzzTarget } from './target.ts'

const refusals = ['frame-malformed', 'format-unsupported'] as const

const writes = [
  ...['SET a text EX 100', 'INCRBY n 5', 'SADD s m', 'SREM s m', 'HSET h f v', 'HINCRBY h n 2'],
  ...['ZADD z 1.5 m', 'ZINCRBY z 2 m', 'RPUSH l a b', 'XADD x 1-0 f v', 'XGROUP CREATE x g 0'],
  'XREADGROUP GROUP g c STREAMS x >',
]
const header: antiEntropy.Header = { from: 2n, run: 7, epoch: 3, stable: 4, clock: 6, watermark: 5 }
const peerUrls = ['http://10.0.0.1:2380']
const ballot = { counter: 3, proposer: 7 }
const members = [{ id: 255n, zone: 'a' }]
const placement: Placement = { version: 3, now: 'all', next: { count: 2, members } }

export function redisPeerTargets(): FuzzTarget[] {
  const updates = sampleUpdates()
  const few = updates.slice(0, 3)
  const proposal = { ballot, earlier: [{ counter: 1, proposer: 9 }], value: few }
  const requests: SlotRequest[] = [
    { kind: 'prepare', slot: 300, ballot },
    ...(['accept', 'commit', 'adopt'] as const).map((kind) => ({ kind, slot: 300, proposal })),
  ]
  return [
    codec<Update>('redis.update', updates, (bytes) => readUpdate(new ByteReader(bytes)), encodeUpdate),
    ...exchangeTargets(few),
    ...agreementTargets(requests, few),
    codec('redis.placement', [placement], decodePlacement, encodePlacement),
    codec(
      'redis.placement-question',
      ['status', 'leave'] as const,
      placing.readRequest,
      placing.writeRequest,
    ),
    codec(
      'redis.placement-status',
      [{ epoch: 3, isSettled: true, isStaying: false, wanted: 2, zone: 'a' }],
      placing.readStatus,
      placing.writeStatus,
    ),
    ...routingTargets(),
    ...backupTargets(few),
    ...storedTargets(updates, requests),
    codec(
      'redis.data-members',
      [{ members: [{ id: 5n, name: 'd1', peerUrls }], removed: [6n], expected: peerUrls }],
      decodeDataMembers,
      (list) => encodeDataMembers(list, undefined),
    ),
    {
      name: 'redis.core-members',
      seeds: [
        encodeCoreMembers({
          ids: [5n],
          removed: [6n],
          clusterVersion: 4,
          members: [{ id: 5n, peerUrls, name: 'a', clientUrls: [], isLearner: false, directoryId: 0n }],
        }),
      ],
      read: decodeCoreMembers,
      refusals,
    },
  ]
}

function codec<Value>(
  name: string,
  values: readonly NoInfer<Value>[],
  read: (bytes: Uint8Array) => Value,
  write: (value: NoInfer<Value>) => Uint8Array,
): FuzzTarget {
  return { name, seeds: values.map((value) => write(value)), read, write, refusals }
}

/** Updates of all parts, as commands make them. */
function sampleUpdates(): Update[] {
  const updates: Update[] = []
  let timestamp = 0
  const keyspace = new CrdtKeyspace(new CrdtMap(), {
    nowMs: 1_000,
    stringSizeMax: 1_000,
    isOnlyWriter: true,
    random: () => 0,
    nextWrite: () => ({ actor: 1 + (timestamp % 2), timestamp: ++timestamp }),
    // Later commands change the places.
    keep: (update) => updates.push(readUpdate(new ByteReader(encodeUpdate(update)))),
  })
  for (const command of writes) execute(keyspace, command.split(' '))
  return updates
}

function encodeUpdate(update: Update): Uint8Array {
  const writer = new ByteWriter()
  writeUpdate(writer, update)
  return writer.copy()
}

function exchangeTargets(updates: readonly Update[]): FuzzTarget[] {
  const peerRequests: antiEntropy.Request[] = [
    { kind: 'changes', receiver: 8, number: 2, published: [{ channel: 'c', text: 't' }], updates },
    { kind: 'digests', firstSlot: 256, count: 256, size: 1 },
    { kind: 'registers', slots: [1, 16_383] },
    { kind: 'keys', keys: [{ key: 'a', digest: 99 }] },
  ]
  return [
    codec(
      'redis.exchange-question',
      peerRequests.map((request) => ({ header, request })),
      antiEntropy.readRequest,
      (value) => new antiEntropy.RequestWriter(value.header, value.request).bytes(),
    ),
    codec(
      'redis.exchange-answer',
      [{ header, refusal: 'none', numbers: [1, 2 ** 52], updates }],
      antiEntropy.readResponse,
      (answer) => antiEntropy.writeResponse(answer.header, answer),
    ),
  ]
}

function agreementTargets(requests: readonly SlotRequest[], updates: readonly Update[]): FuzzTarget[] {
  const asked: paxos.Rpc['request'][] = [
    ...requests,
    { kind: 'read', slot: 1 },
    { kind: 'copy', slot: 1, from: 2n },
    { kind: 'known', actor: 5 },
  ]
  const acceptors = new SlotAcceptors()
  // The second prepare is refused, and the last one learns of a proposal.
  const prepare = (counter: number): SlotRequest => ({
    kind: 'prepare',
    slot: 300,
    ballot: { ...ballot, counter },
  })
  const replies = [prepare(2), prepare(1), ...requests, prepare(9)].map(
    (request) => acceptors.handle(request).reply,
  )
  return [
    codec(
      'redis.paxos-question',
      asked.map((request) => ({ request, keys: ['a'], wallMs: 5, epoch: 9 })),
      paxos.decodeRpc,
      paxos.encodeRpc,
    ),
    codec(
      'redis.paxos-answer',
      replies.map((reply) => ({ reply, wallMs: 5, found: updates.slice(0, 1) })),
      paxos.decodeResponse,
      paxos.encodeResponse,
    ),
    codec(
      'redis.paxos-copy',
      [{ state: 'ready', watermark: 5, nextSlot: 301, requests, updates }],
      copies.decodeAcceptedSlots,
      copies.encodeAcceptedSlots,
    ),
  ]
}

function routingTargets(): FuzzTarget[] {
  const watched = [{ key: 'a', digest: 7 }]
  const replies: Reply[] = [
    [null, 'text', -5, 2n ** 62n, { double: 1.5 }, { boolean: true }, { noList: true }],
    { map: [{ status: 'OK' }, { set: [{ error: 'ERR no' }, { verbatim: 'txt' }] }] },
  ]
  return [
    codec(
      'redis.forwarded-request',
      [
        {
          condition: { slot: 15_495 },
          forwarded: {
            kind: 'run',
            isTransaction: true,
            user: 'ann',
            watched,
            requests: [new Request(['GET', 'a'])],
          },
        },
        { condition: { epoch: 3 }, forwarded: { kind: 'digests', keys: ['a'] } },
        { condition: 'none', forwarded: { kind: 'counts' } },
      ],
      routing.readForwardedBatch,
      ({ condition, forwarded }) => routing.writeForwardedBatch(condition, forwarded),
    ),
    codec('redis.forwarded-reply', replies, routing.readResponse, routing.writeResponse),
  ]
}

function backupTargets(updates: readonly Update[]): FuzzTarget[] {
  const bytes = concatBytes(updates.map(encodeUpdate))
  const peerRequests: backup.Request[] = [
    { kind: 'slots' },
    { kind: 'deliver', members: [2n, 3n] },
    { kind: 'follow', scan: 7, slots: [0, 16_383] },
    { kind: 'read', scan: 7, index: 1 },
    { kind: 'close', scan: 7 },
    { kind: 'record', scan: 7 },
    { kind: 'clock' },
    { kind: 'cut', scan: 7, timestamp: 9 },
  ]
  return [
    codec('redis.backup-question', peerRequests, backup.readRequest, backup.writeRequest),
    codec(
      'redis.backup-piece',
      [{ isLast: true, keyCount: 3, updates: bytes }],
      backup.readPiece,
      backup.writePiece,
    ),
  ]
}

/** These decoders merge what they read into the data. */
function storedTargets(updates: readonly Update[], requests: readonly SlotRequest[]): FuzzTarget[] {
  const entries = [
    ...[updates.slice(0, 6), updates.slice(6)].map((some) => (writer: ByteWriter) => {
      for (const update of some) writeUpdate(writer, update)
    }),
    (writer: ByteWriter) => {
      stored.writeMemberState(writer, { isBootstrapped: true }, { actor: 5 })
      stored.writeDroppedSlot(writer, 12)
      stored.writePlacement(writer, placement)
      for (const request of requests) stored.writePaxosRequest(writer, request)
    },
  ].map((write) => {
    const writer = new ByteWriter()
    stored.writeEntryHead(writer, 7, 100)
    write(writer)
    return writer.copy()
  })
  const apply = (command: Uint8Array): stored.CrdtMachine => {
    const machine = newMachine()
    machine.apply({ index: 1, term: 1, timeMs: 0, command })
    return machine
  }
  const restore = (chunk: Uint8Array): void => {
    const sink = newMachine().beginRestore()
    sink.write(chunk)
    sink.finish()
  }
  // The first chunk may go on with what the others hold.
  const snapshots = entries.map((entry) => {
    const source = apply(entry).openSnapshot()
    return Buffer.concat([source.next(), source.next()].filter((chunk) => chunk !== undefined))
  })
  // The only part of an entry: its run, the index 0 and the count 1.
  const part = concatBytes([Uint8Array.of(partVersion, 7, 0, 0, 0, 0, 0, 0, 0, 0, 1), ...entries.slice(0, 1)])
  return [
    { name: 'redis.log-entry', seeds: [...entries, part], read: (input) => void apply(input), refusals },
    { name: 'redis.snapshot', seeds: snapshots, read: restore, refusals },
  ]
}

function newMachine(): stored.CrdtMachine {
  return new stored.CrdtMachine({
    data: new CrdtMap(),
    clock: new HybridClock(60_000),
    run: 1,
    acceptors: new SlotAcceptors(),
    writer: new Writer(1, () => 2),
    placed: { placement: { version: 0, now: 'all' } },
    followLog: () => () => true,
  })
}
