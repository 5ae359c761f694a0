// Runs unmodified job queues, caches, locks and limits on three nodes that it starts. Each client uses another node.
//   node --test --test-force-exit test/clients/redis/applications.ts
// REDIS_URL names other servers instead, with commas between them. Their data is deleted. REDIS_CLIENTS is as in acceptance.ts.
// Sidekiq must be installed, and Python must find Celery, RQ and Django.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { after, type TestContext } from 'node:test'
import { Program } from '../../processes/harness.ts'
import { installClients } from './install.ts'
import { type ServerSet, startServerSet } from './server-sets.ts'

const clientDeadlineMs = 180_000

// The first test lasts until all others are known. Otherwise a run could end before.
const loaded = Promise.withResolvers<void>()
test('all programs can be loaded', () => loaded.promise)

const directory = mkdtempSync(join(tmpdir(), 'quorate-redis-applications-'))
let servers: ServerSet | undefined
after(async () => {
  await servers?.stop()
  rmSync(directory, { recursive: true, force: true })
})
if (process.env.REDIS_URL === undefined) {
  servers = await startServerSet('quorate')
  process.env.REDIS_URL = servers.urls.join()
}
const urls = process.env.REDIS_URL.split(',')
const programs = join(installClients(directory), 'programs')
const python = ['python3', '-B']
let started = 0

for (const name of ['bullmq', 'contention', 'socket-io']) await import(join(programs, `${name}.mjs`))

test('Sidekiq: each job runs once, also a scheduled one, and one that fails is kept', (t) => {
  const app = join(programs, 'sidekiq_app.rb')
  return runWithWorkers(t, ['ruby', app], () => ['sidekiq', '--require', app])
})

test('Celery: each task runs once; chords, retries and remote control work', (t) =>
  runWithWorkers(t, [...python, 'celery_app.py'], (node) => [
    ...[...python, '-m', 'celery', '--app=celery_app', 'worker'],
    ...['--concurrency=2', `--hostname=worker${node}`],
  ]))

test('RQ: each job runs once; schedules, dependencies and retries work', (t) =>
  runWithWorkers(t, [...python, 'rq_app.py'], (node) => [
    ...[...python, '-m', 'rq.cli', 'worker'],
    ...['--with-scheduler', `--url=${urlOf(node)}`],
  ]))

test("Django's cache: all nodes show the same, `add` has one winner, and `incr` gives each number once", (t) =>
  runWithWorkers(t, [...python, 'django_cache.py', ...[0, 1, 2].map(urlOf)]))

loaded.resolve()

/** The client uses the first node and must succeed. The other two nodes each get a worker. */
async function runWithWorkers(
  t: TestContext,
  client: readonly string[],
  workerAt?: (node: number) => readonly string[],
): Promise<void> {
  const all = [client, ...(workerAt === undefined ? [] : [1, 2].map(workerAt))].map((command, node) => {
    const logPath = join(directory, `${++started}.log`)
    const launcher = ['env', `--chdir=${programs}`, `REDIS_URL=${urlOf(node)}`]
    const program = new Program([...launcher, ...command], { logPath })
    t.after(() => program.kill())
    return { program, logPath }
  })
  const exit = await all[0]?.program.ended(clientDeadlineMs).catch(() => undefined)
  assert.equal(
    exit?.code,
    0,
    all.map(({ logPath }) => readFileSync(logPath, 'utf8').slice(-3_000)).join('\n---\n'),
  )
}

function urlOf(node: number): string {
  return urls[node % urls.length] ?? ''
}
