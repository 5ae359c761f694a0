// Sends the same random commands to Redis 7.4 and to the commands of src/redis/commands in both modes, and compares the
// answers one by one, and whether each command breaks a WATCH.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { SeededRandom } from '../../../src/base/util/index.ts'
import { writeReply } from '../../../src/redis/codec/index.ts'
import { CrdtKeyspace, execute, redisVersions, requestKeys } from '../../../src/redis/commands/index.ts'
import { CrdtMap } from '../../../src/redis/crdt/index.ts'
import { listed, notInRedis } from '../../support/redis-page.ts'
import { Replica } from '../../support/redis-replica.ts'
import { drawGeoRequest } from './draw-geo-request.ts'
import { drawGroupRequest } from './draw-group-request.ts'
import { drawOtherRequest } from './draw-other-request.ts'
import { drawRequest } from './draw-request.ts'
import { drawStreamRequest } from './draw-stream-request.ts'
import { RealRedis } from './real-redis.ts'

let server: RealRedis

before(async () => {
  server = await RealRedis.start()
})

after(() => server?.stop())

test('docs/reference/compatibility/redis.md has every command of Redis, as one that exists or is missing', async () => {
  const [answer = ''] = await server.ask([['COMMAND', 'LIST']])
  const names = answer.split('\r\n').flatMap((line) => (/^[a-z]/.test(line) ? [line.toUpperCase()] : []))
  const isInRedis = (name: string): boolean => !notInRedis.includes(name.replace(/\|.*/, ''))
  const found = Object.values(listed).flat().filter(isInRedis)
  assert.deepEqual(found.sort(), names.sort())
})

test('the server is the version of Redis that Quorate reports', async () => {
  const [information = ''] = await server.ask([['INFO', 'server']])
  assert.equal(/redis_version:(\S+)/.exec(information)?.[1], redisVersions.consistent)
})

test('random commands have the same answers as in Redis', () => compare(drawRequest))

test('random commands on streams have the same answers as in Redis', () => compare(drawStreamRequest))

test('random commands of consumer groups have the same answers as in Redis', () => compare(drawGroupRequest))

test('random geographic commands have the same answers as in Redis', () => compare(drawGeoRequest))

test('random commands that few programs use have the same answers as in Redis', () =>
  compare(drawOtherRequest))

async function compare(draw: (random: SeededRandom) => readonly string[]): Promise<void> {
  for (let seed = Number(process.env.FIRST ?? 1); seed <= Number(process.env.SEEDS ?? 100); seed++) {
    const random = new SeededRandom(seed)
    let timestamp = 0
    const keyspace = new CrdtKeyspace(new CrdtMap(), {
      nowMs: Date.now(),
      stringSizeMax: 512 * 1024 * 1024,
      isOnlyWriter: true,
      random: () => random.unit(),
      nextWrite: () => ({ actor: 1, timestamp: ++timestamp }),
      keep: () => undefined,
    })
    const replica = Object.assign(new Replica(), { nowMs: keyspace.nowMs })
    const requests = Array.from({ length: 400 }, () => draw(random))
    const watchedIn = (request: readonly string[]): string => requestKeys(request)?.at(-(seed % 2)) ?? 'none'
    const answers = await server.ask([
      ['FLUSHALL'],
      ...requests.flatMap((request) => [['WATCH', watchedIn(request)], request, ['MULTI'], ['EXEC']]),
    ])
    const modes = [
      ['always-writable', keyspace, () => keyspace.watches.begin(() => keyspace.nowMs)],
      ['consistent', replica.dataset.keyspace(0), () => replica.dataset.watch(() => replica.nowMs)],
    ] as const
    for (const [mode, one, beginWatch] of modes) {
      for (const [index, request] of requests.entries()) {
        const watch = beginWatch()
        watch.add(watchedIn(request))
        const [own, real] = [writeReply(execute(one, request), 2), answers[4 * index + 2] ?? '']
        // Of two faults in one request, each side may name another one.
        if (own.startsWith('-WRONGTYPE') && real.startsWith('-')) continue
        const shown = `${mode}, seed ${seed}, request ${index}: ${JSON.stringify(request)}`
        assert.equal(comparable(request, own), comparable(request, real), shown)
        // In Redis, BITFIELD can make a string longer unnoticed. The always-writable database caches no count.
        if (request[0] === 'BITFIELD' || (request[0] === 'PFCOUNT' && mode === 'always-writable')) continue
        assert.equal(watch.isBroken, answers[4 * index + 4] === '*-1\r\n', `WATCH in ${shown}`)
      }
    }
  }
}

/** Sets and hashes have no order, times differ a little, and some numbers are about the memory of Redis. */
function comparable([name = '']: readonly string[], reply: string): string {
  if (/^P?(TTL|EXPIRETIME)$/.test(name)) return /^:-/.test(reply) ? reply : ':positive'
  if (/^X(INFO|PENDING)$/.test(name)) {
    return reply
      .replace(/((radix-tree-[a-z]+|idle|inactive|seen-time|active-time)\r\n):[0-9]+/g, '$1:any')
      .replace(/((entries-read|lag)\r\n)[:$]-?[0-9]+/g, '$1:any')
      .replace(/:[0-9]+(\r\n:[0-9]+)/g, ':any$1')
  }
  // Redis writes 17 places of a coordinate. The last digits of a stored distance, whose member has a number, depend on the
  // library of sines.
  const round = (_: string, digits: string): string => Number(digits).toFixed(/^m[0-9]/m.test(reply) ? 5 : 17)
  const shown = /^(z|geo)/i.test(name)
    ? reply.replace(/\$[0-9]+\r\n(-?[0-9]+\.(?:[0-9]+e-[0-9]+|[0-9]{5,}))/g, round)
    : reply
  if (!/^(SMEMBERS|SUNION|SINTER|SDIFF|HKEYS|HVALS|HGETALL|KEYS|[HSZ]?SCAN)$/.test(name)) return shown
  return shown.split('\r\n').sort().join('\r\n')
}
