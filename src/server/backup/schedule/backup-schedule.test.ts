import assert from 'node:assert/strict'
import test from 'node:test'
import { configOf, type StoryNode, WiredCluster } from '../../../../test/support/wired-cluster.ts'
import { present, QuorateError } from '../../../base/util/index.ts'
import {
  announced,
  begun,
  failed,
  isDue,
  lost,
  type Progress,
  shownProblem,
  succeeded,
} from './backup-record.ts'
import type { BackupLease } from './backup-schedule.ts'

interface Attempt extends BackupLease {
  readonly node: StoryNode
  readonly signal: AbortSignal
  end(problem: string): void
}

/** Three members with a schedule. `next` waits for an attempt, and checks that no other one runs. */
async function start(): Promise<{
  cluster: WiredCluster
  next(): Promise<Attempt>
  waiting: readonly Attempt[]
}> {
  const cluster = new WiredCluster(3, ['--heartbeat-interval=400', '--election-timeout=2000'])
  await cluster.startAll()
  const waiting: Attempt[] = []
  let last: Attempt | undefined
  for (const node of cluster.nodes) {
    node.wired?.scheduleBackups('s3://b', (lease, signal) => {
      assert.ok(last === undefined || last.signal.aborted || !last.node.machine.isRunning, 'two saves run')
      const { promise, reject } = Promise.withResolvers<never>()
      signal.addEventListener('abort', () => reject(signal.reason))
      last = {
        ...lease,
        node,
        signal,
        end: (problem) => reject(new QuorateError('connect-failed', problem)),
      }
      waiting.push(last)
      return promise
    })
  }
  const next = async (): Promise<Attempt> => {
    await cluster.until(() => waiting.length > 0, 'a save begins')
    return present(waiting.shift(), 'a save has begun')
  }
  return { cluster, next, waiting }
}

function isLeader({ wired }: StoryNode): boolean {
  return wired?.node.group.isSettledLeader === true
}

function progressOf({ node }: Attempt, demand = 0): Progress {
  return { savedMs: node.wired?.platform.time.wallMs() ?? 0, demand, problem: undefined }
}

test('a follower backs up, and outlasts the leader', async () => {
  const { cluster, next, waiting } = await start()
  const first = await next()
  assert.equal(isLeader(first.node), false)
  cluster.crash(present(cluster.nodes.find(isLeader), 'there is a leader'))
  await cluster.scheduler.runUntil(() => false, cluster.scheduler.now + 45_000)
  assert.deepEqual([first.signal.aborted, waiting.length], [false, 0])
})

test('a member that stops hands the backup over at once, and can announce no more', async () => {
  const { cluster, next, waiting } = await start()
  const first = await next()
  await cluster.scheduler.complete(present(first.node.wired?.backupSchedule, 'it has one').stop())
  await cluster.until(() => waiting.length > 0, 'the next one begins', 4_000)
  await assert.rejects(cluster.scheduler.complete(first.announce(undefined, 'late')), { code: 'no-leader' })
})

test('another member takes over from a dead one with its marks, and gives up without a majority', async () => {
  const { cluster, next } = await start()
  const first = await next()
  await cluster.scheduler.complete(first.announce('a', 'b'))
  cluster.crash(first.node)
  const second = await next()
  assert.deepEqual(second.marks, ['a', 'b'])
  assert.match(second.node.wired?.backupSchedule?.status().problem ?? '', /was lost during its save/)
  cluster.crash(
    present(
      cluster.nodes.find((node) => node.wired && node !== second.node),
      'a third one runs',
    ),
  )
  await cluster.until(() => second.signal.aborted, 'the save ends before its lease', 25_000)
})

test('each member gets its turn after failures, and all know the cause', async () => {
  const { cluster, next } = await start()
  const statuses = () =>
    cluster.nodes.map(({ wired }) => present(wired?.backupSchedule, 'it has one').status())
  const tried = new Set<StoryNode>()
  for (const _ of cluster.nodes) {
    const attempt = await next()
    tried.add(attempt.node)
    attempt.end('no bucket')
  }
  assert.equal(tried.size, 3)
  const last = await next()
  for (const status of statuses())
    assert.partialDeepStrictEqual(status, { hasBackup: false, failures: 3, problem: 'no bucket' })
  last.saved(progressOf(last))
  await cluster.until(
    () => statuses().every(({ hasBackup, failures, ageMs }) => hasBackup && failures === 0 && ageMs < 2_000),
    'all know the backup',
  )
})

test('a loss takes back what was saved, also a report that is still on its way', async () => {
  const { cluster, next } = await start()
  const first = await next()
  const { backupSchedule, catalog } = present(first.node.wired, 'it runs')
  const update = catalog.update.bind(catalog)
  catalog.update = (...args) => cluster.scheduler.wait(1_000).then(() => update(...args))
  first.saved(progressOf(first))
  catalog.update = update
  await cluster.scheduler.complete(first.lost('emptied'))
  await cluster.scheduler.run(2_000)
  assert.partialDeepStrictEqual(backupSchedule?.status(), {
    hasBackup: false,
    failures: 1,
    problem: 'emptied',
  })
})

test('a member that stops waits for one increment with its clients, and for one without them', async () => {
  const { cluster, next } = await start()
  const saver = await next()
  const wired = present(cluster.nodes.find((node) => node !== saver.node)?.wired, 'another member runs')
  const events: string[] = []
  wired.parts.addFront({ stop: () => void events.push('clients') })
  const stopping = wired.stop().then(() => events.push('stopped'))
  for (const known of [0, 1]) {
    const demand = await cluster.scheduler.complete(saver.awaitDemand(known, 60_000))
    saver.saved(progressOf(saver, known))
    await cluster.scheduler.run(500)
    events.push(`saved ${demand}`)
    saver.saved(progressOf(saver, demand))
  }
  await cluster.scheduler.complete(stopping)
  assert.deepEqual(events, ['saved 1', 'clients', 'saved 2', 'stopped'])
})

test('a member that stops saves out of turn, and says within four seconds what a silent store lacks', async () => {
  const { cluster, next } = await start()
  const first = await next()
  first.saved(progressOf(first))
  await cluster.scheduler.run(500)
  first.end('no bucket')
  await cluster.scheduler.run(500)
  const said: unknown[] = []
  cluster.logged = (_, event, fields) =>
    event === 'backup-behind-at-stop' && said.push(fields?.unsaved, fields?.cause)
  const startMs = cluster.scheduler.now
  const stopping = first.node.wired?.stop()
  assert.equal((await next()).node, first.node)
  assert.ok(cluster.scheduler.now - startMs < 500)
  await cluster.scheduler.complete(Promise.resolve(stopping))
  assert.match(said.join(), /^the writes of the last [56] s,no bucket$/)
  assert.ok(cluster.scheduler.now - startMs < 5_000)
})

test('a repaired loss is shown for an hour', () => {
  const repaired = succeeded(lost(begun(undefined, { id: 'a', member: 'm' }, 0), 'emptied', 0), {
    savedMs: 1,
    demand: 0,
    problem: undefined,
  })
  assert.match(shownProblem(repaired, 3_599_000) ?? '', /^emptied.* earlier times may be lost/)
  assert.equal(shownProblem(repaired, 3_600_000), undefined)
})

test('retries slow down to a limit, and a member that has restarted does not wait for its own lease', () => {
  const run = { id: 'a', member: 'm' }
  const record = begun(undefined, run, 0)
  const cases = [
    [record, 30_000],
    [failed(record, run, 'down'), 2_000],
    [failed({ ...record, failures: 5_000 }, run, 'down'), 60_000],
  ] as const
  for (const [given, waitMs] of cases)
    assert.deepEqual([isDue(given, 'other', waitMs - 1), isDue(given, 'other', waitMs)], [false, true])
  assert.ok(isDue(record, 'm', 0))
})

test('the marks of failed attempts stay until the timeline has grown', () => {
  const first = announced(begun(undefined, { id: 'a', member: 'm' }, 0), 'stored', 'late')
  const second = announced(first, 'stored', 'refused')
  assert.deepEqual(second.timelineMarks, ['stored', 'late', 'refused'])
  assert.deepEqual(announced(second, 'late', 'next').timelineMarks, ['late', 'next'])
})

test('the flags of the schedule are checked', () => {
  const backupOf = (...flags: string[]) => configOf({ name: 'n1', memberFlags: [], flags }).backup
  assert.equal(backupOf(), undefined)
  assert.deepEqual(backupOf('--backup-url=s3://b/p/'), {
    url: 's3://b/p',
    periodMs: 10_000,
    intervalMs: 6 * 3_600_000,
    retentionMs: 7 * 86_400_000,
    keyFile: undefined,
  })
  for (const flag of [
    'url=folder',
    'url=s3://id:hush@b',
    'url=file://folder',
    'period=0',
    'period=31s',
    'interval=0',
    'interval=1s',
    'retention=0',
    'retention=7',
  ])
    assert.throws(() => backupOf(`--backup-${flag}`), {
      code: 'flag-invalid',
      message: /^(?!.*hush)--backup-/,
    })
})
