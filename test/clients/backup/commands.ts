// `quorate backup` with SeaweedFS, after `npm run build`:
//   WEED=PROGRAM node --test --test-force-exit test/clients/backup/commands.ts
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { DeleteObjectCommand, ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3'
import { temporaryDirectory } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { withRedis } from '../../support/redis-client.ts'
import { s3Environment } from '../../support/s3-environment.ts'
import { connectKafkajs } from '../kafka/kafkajs.ts'
import { attempt, planNode, produce, quorate, restoreArguments, secretFile } from './sample.ts'
import { startSeaweed } from './seaweed.ts'

const seaweed = await startSeaweed()

async function largeObjects(prefix: string): Promise<string[]> {
  const page = await seaweed.client.send(new ListObjectsV2Command({ Bucket: 'backups', Prefix: prefix }))
  return (page.Contents ?? []).flatMap(({ Key: key = '', Size: size = 0 }) => (size > 1e7 ? [key] : []))
}

async function refused(
  args: readonly string[],
  code: number,
  cause: RegExp,
  environment: Record<string, string> = {},
): Promise<void> {
  const result = await attempt(args, environment)
  assert.match(result.text, cause)
  assert.equal(result.code, code, result.text)
}

test('encrypted backups share their records, and bring back the time before a FLUSHALL', async (t) => {
  const url = 's3://backups/shop'
  const scratch = temporaryDirectory(t)
  const flags = [`--backup-key-file=${secretFile(t)}`, `--scratch-dir=${scratch}`]
  const { node, ports } = await planNode(t, ['--redis-mode=consistent'])
  await node.startReady()
  const save = ['backup', 'save', url, `--endpoints=${node.endpoint}`, ...flags]
  await quorate('put', 'color', 'blue', `--endpoints=${node.endpoint}`)
  await quorate('topic', 'create', 'orders', '--partitions=1', `--brokers=${ports.broker}`)
  const producer = connectKafkajs([ports.broker]).producer()
  await producer.connect()
  const values = Array.from({ length: 25 }, () => randomBytes(400_000).toString('hex'))
  for (const value of values) await producer.send({ topic: 'orders', messages: [{ value }] })
  await quorate(...save)
  await producer.send({ topic: 'orders', messages: [{ value: 'last' }] })
  await producer.disconnect()
  await withRedis(ports, (redis) => redis.must('RPUSH jobs a b'))
  await quorate(...save)
  const at = `--at=${new Date().toISOString()}`
  await withRedis(ports, (redis) => redis.must('FLUSHALL'))
  await quorate(...save)
  const [records = '', ...copies] = await largeObjects('shop/')
  assert.deepEqual(copies, [])
  assert.match(await quorate('backup', 'list', url), /^NUMBER.*\n +1 .*\n +2 .*\n +3 .*\n$/)
  assert.match(await quorate('backup', 'status', url, ...flags), /whole backup.*Redis +0 keys/s)
  assert.match(
    await quorate('backup', 'verify', url, at, ...flags),
    /verified.*1 key.*1 topic.*has now: 1\n$/s,
  )

  const laterMs = Date.now() + 120_000
  const clock = secretFile(t, 'const { now } = Date; Date.now = () => now() + 120_000')
  const late = await attempt(['backup', 'status', url, `--at=${new Date(laterMs).toJSON()}`, ...flags], {
    NODE_OPTIONS: `--require ${clock}`,
  })
  assert.match(late.text, /whole backup.*the last state before --at is from .* it lacks writes/s)

  const next = await planNode(t)
  const restore = restoreArguments(url, next.node)
  await refused(restore, 2, /are encrypted: give their key/)
  await refused([...restore, `--backup-key-file=${secretFile(t)}`], 2, /another key/)
  await refused([...restore, '--backup-key-file=hush'], 2, /no such file/)
  await refused([...restore, ...flags, '--at=2020-01-01T00:00Z'], 2, /too early: the oldest backup/)
  await quorate(...restore, ...flags, at)
  await next.node.startReady()
  assert.match(await quorate('get', 'color', `--endpoints=${next.node.endpoint}`), /blue/)
  assert.equal(await withRedis(next.ports, (redis) => redis.must('LLEN jobs')), 2)
  const consumed = await quorate(
    'consume',
    'orders',
    '--from=start',
    '--count=26',
    `--brokers=${next.ports.broker}`,
  )
  assert.ok(consumed === `${values.join('\n')}\nlast\n`, 'the records differ')
  await refused([...save, `--endpoints=${next.node.endpoint}`], 3, /has the backups of the cluster/)

  const unused = (await planNode(t)).node
  const failing = [...restoreArguments(url, unused), ...flags]
  await seaweed.client.send(new PutObjectCommand({ Bucket: 'backups', Key: records, Body: 'other' }))
  await refused(failing, 3, new RegExp(`${records} is damaged`))
  await seaweed.client.send(new DeleteObjectCommand({ Bucket: 'backups', Key: records }))
  await refused(failing, 3, new RegExp(`${records} is missing`))
  assert.equal(existsSync(unused.directory), false)
  await quorate(...save, '--retention=1ms')
  assert.match(await quorate('backup', 'list', url), /^NUMBER.*\n +3 .*\n +4 .*\n$/)
  await quorate('backup', 'restore', url, '--cluster', `--data-dir=${unused.directory}`, ...flags)

  await node.end('SIGKILL')
  rmSync(node.directory, { recursive: true })
  await node.startReady()
  await refused(save, 3, /an earlier cluster with the same id/)
  assert.deepEqual(readdirSync(scratch), [])
})

test('a wrong bucket, prefix, credential or endpoint is named, and a profile works', async (t) => {
  const url = 's3://backups/errors'
  const { node } = await planNode(t)
  await node.startReady()
  const save = ['backup', 'save', `--endpoints=${node.endpoint}`]
  const [closedPort = 0] = await freePorts(1)
  const noKeys = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' }
  await refused([...save, 's3://absent/x'], 2, /the bucket does not exist/)
  await refused(['backup', 'status', url], 1, /has no backup: check the prefix/)
  await refused([...save, url], 1, /does not know the access key/, { AWS_ACCESS_KEY_ID: 'hush-other' })
  await refused([...save, url], 1, /secret access key is wrong/, { AWS_SECRET_ACCESS_KEY: 'hush-other' })
  await refused([...save, url], 1, /cannot write .* lack the permission/, {
    AWS_ACCESS_KEY_ID: 'hush-reader',
  })
  await refused([...save, url], 1, /no usable credentials/, noKeys)
  await refused([...save, url], 1, /unreachable.*ECONNREFUSED/, s3Environment(closedPort))
  await refused([...save, url, '--retention=7'], 2, /with a unit/)
  await refused(['backup', 'status', 'directory', '--at=10:00'], 2, /needs a URL with s3:/)
  const profiles = secretFile(t, '[ops]\naws_access_key_id=hush-writer\naws_secret_access_key=hush-secret\n')
  const saved = await attempt([...save, url], {
    ...noKeys,
    AWS_PROFILE: 'ops',
    AWS_SHARED_CREDENTIALS_FILE: profiles,
  })
  assert.match(saved.text, /^saved cluster/)
  assert.match(
    (await attempt(['backup', 'status', url], { AWS_ACCESS_KEY_ID: 'hush-reader' })).text,
    /whole backup/,
  )
})

test('a save into a slow store outlasts its token', async (t) => {
  const password = secretFile(t, 'word')
  const { node } = await planNode(t, [`--initial-root-password-file=${password}`, '--auth-token-ttl=2'])
  await node.startReady()
  const login = [`--endpoints=${node.endpoint}`, '--user=root', `--password-file=${password}`]
  await quorate('topic', 'create', 'orders', ...login)
  produce('first', login)
  // The first object is written between the login and the first read of records.
  seaweed.faultOf = ({ url = '' }) => (url.includes('/1?') ? sleep(4_000, undefined) : undefined)
  assert.match(await quorate('backup', 'save', 's3://backups/slow', ...login), /1 topic/)
})
