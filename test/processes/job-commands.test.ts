// `quorate jobs` through a follower of three nodes, of which one is down.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { startTestCluster } from '../../src/testing.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, runToEnd, temporaryDirectory } from './harness.ts'

test('the commands show and steer a queue, and repair its dead letters', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startTestCluster({ nodes: 3 })
  t.after(() => cluster.close())
  const leader = await cluster.leader()
  const [follower = assert.fail(), other = assert.fail()] = cluster.nodes.filter((node) => node !== leader)
  const mails = follower.client.jobs<string>('mails')
  await mails.create()
  await cluster.crash(other)
  const run = (...args: string[]) => runToEnd(['jobs', ...args, `--endpoints=${follower.endpoint}`])
  const output = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(...args)
    assert.equal(code, 0, stderr)
    return stdout.replaceAll(/\d{4}-\S+Z/g, 'TIME').replaceAll(/ +/g, ' ')
  }
  const refusal = async (...args: string[]): Promise<string> => {
    const { code, stderr } = await run(...args)
    return `${code} ${stderr.trim()}`
  }

  const fail = (): never => assert.fail(new Error('no \u001b[2Jserver', { cause: new Error('refused') }))
  const worker = await mails.work(fail, { attempts: 1, onError: () => undefined })
  for (const id of ['a', 'b', 'c']) await mails.add(id, { id })
  await eventually('dead letters', async () => {
    assert.deepEqual(await mails.counts(), { pending: 0, delayed: 0, dead: 3 })
    return true
  })
  await worker.stop()
  await mails.schedule('nightly', 'report', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' })
  await mails.setRateLimit({ count: 5, perMs: 1_000 })

  assert.equal(await output('pause', 'mails'), 'queue mails: paused\n')
  assert.equal(
    await output('describe', 'mails'),
    `QUEUE STATE PENDING DELAYED DEAD OLDEST (S)
mails paused 0 0 3 -
rate limit: 5 in 1000 ms
SCHEDULE WHEN MISSED LAST NEXT
nightly 30 2 * * * in Europe/Berlin last - TIME
`,
  )
  const letters = await output('dead', 'mails', '--stacks')
  assert.match(
    letters,
    /^TIME a no \\u\{1b\}\[2Jserver\n data: "a"\n Error: no .*\n Caused by: Error: refused\n/s,
  )
  assert.ok(!letters.includes('\u001b'))

  const retriedMs = Date.now()
  assert.equal(await output('retry', 'mails', 'a'), 'dead letters retried: 1\n')
  assert.equal(await refusal('delete', 'mails', 'b', 'x'), '1 quorate: there is no dead letter x')
  assert.match(await refusal('delete', 'mails'), /^2 .* either the ids of dead letters or --all/)
  const { pending, dead, oldestMs } = JSON.parse(await output('list', '--json'))
  assert.deepEqual([pending, dead, oldestMs >= retriedMs && oldestMs <= Date.now()], [1, 1, true])
  assert.equal(await output('cancel', 'mails', 'a'), 'cancelled job a\n')
  assert.match(await output('get', 'mails', 'a'), /^cancelled TIME 0 - no /m)
  assert.equal(await refusal('describe', 'mail'), '1 quorate: there is no queue mail')

  const exports = follower.client.jobs<string, string, string>('exports', { results: true })
  const markup = '\u001b[2J'
  await exports.addAll([
    { id: 'later', data: 'later', delayMs: 3_600_000 },
    { id: 'plain', data: 'plain' },
    { id: `urgent${markup}`, data: 'urgent', priority: 'high' },
  ])
  assert.match(await output('list'), /^exports stalled 2 1 0 \d+$/m)
  assert.equal(await output('waiting', 'exports', '--limit=1'), 'TIME urgent\\u{1b}[2J high "urgent"\n')
  assert.equal(await output('concurrency', 'exports', '1'), 'queue exports: concurrency 1\n')
  assert.equal(await output('postpone', 'exports', 'later', '--for=2h'), 'postponed job later\n')
  assert.ok(JSON.parse(await output('delayed', 'exports', '--json')).dueMs > Date.now() + 7_000_000)
  const released = Promise.withResolvers<string>()
  await exports.work(({ progress }) => {
    progress('half')
    return released.promise
  })
  for await (const { progress } of exports.watch(`urgent${markup}`)) if (progress !== undefined) break
  assert.match(await output('running', 'exports'), /^TIME urgent\S+ high "urgent" progress: "half"\n$/)
  assert.match(await output('stats'), /^exports running 1 1 1 0 0 1$/m)
  assert.equal(await output('drain', 'exports', '--delayed'), 'jobs removed: 2\n')
  released.resolve(markup)
  assert.match(
    await output('wait', 'exports', `urgent${markup}`),
    /priority: high\nprogress: "half"\nresult: "\\u001b\[2J"\n$/,
  )
  assert.equal(await refusal('wait', 'mails', 'a'), '1 quorate: job a is cancelled')
})

test('a queue is deleted with all that it has, and nothing of another one', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startTestCluster({ nodes: 3 })
  t.after(() => cluster.close())
  const leader = await cluster.leader()
  const [{ client, endpoint } = assert.fail(), other = assert.fail()] = cluster.nodes.filter(
    (node) => node !== leader,
  )
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runToEnd([...args, `--endpoints=${endpoint}`])
    return `${code} ${stdout}${stderr}`.trim()
  }
  const [mails, kept] = [client.jobs<string>('mails', { results: true }), client.jobs<string>('mails2')]
  await kept.add('stays', { id: 'a' })
  // The queue has never used this priority.
  await client.topic('mails.jobs.low').create()
  await mails.add('urgent', { id: 'a', priority: 'high' })
  await mails.addAll(
    Array.from({ length: 5_100 }, (_, i) => ({ data: 'later', id: `${i}`, delayMs: 3_600_000 })),
  )
  await mails.schedule('nightly', 'report', { cron: '30 2 * * *' })
  const worker = await mails.work(() => undefined)
  await mails.result('a')
  await cluster.crash(other)

  assert.equal(
    await run('jobs', 'obliterate', 'mails'),
    '1 quorate: queue mails has workers; stop them first. One that was killed counts for 45 seconds',
  )
  assert.equal((await mails.get('0'))?.state, 'waiting')
  await worker.stop()
  assert.equal(await run('jobs', 'obliterate', 'mails'), '0 deleted queue mails')
  assert.equal(await client.count('mails.jobs/'), 0)
  assert.deepEqual((await run('topic', 'list')).match(/mails\.\S+/g), ['mails.jobs.low'])
  assert.doesNotMatch(await run('group', 'list'), /mails\./)
  assert.equal(await run('jobs', 'obliterate', 'mails'), '1 quorate: there is no queue mails')
  assert.equal((await kept.get('a'))?.state, 'waiting')

  await assert.rejects(mails.add('anew', { id: 'a' }), { code: 'topic-not-found' })
  assert.equal((await mails.add('anew', { id: 'a' })).isNew, true)
  assert.deepEqual(await mails.counts(), { pending: 1, delayed: 0, dead: 0 })

  // Only its keys are left of this queue.
  for (const topic of ['mails2.jobs', 'mails2.jobs.delayed']) await run('topic', 'delete', topic)
  assert.equal(await run('jobs', 'obliterate', 'mails2'), '0 deleted queue mails2')
  assert.equal(await client.count('mails2.jobs/'), 0)
})

test('a drain or a deletion that a permission refuses has removed no job', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startTestCluster()
  t.after(() => cluster.close())
  const [{ client, endpoint } = assert.fail()] = cluster.nodes
  const file = join(temporaryDirectory(t), 'password')
  writeFileSync(file, 'secret')
  const run = (line: string, ...flags: string[]) =>
    runToEnd([...line.split(' '), `--endpoints=${endpoint}`, ...flags])
  const runAs = (user: string, line: string) => run(line, `--user=${user}`, `--password-file=${file}`)

  const mails = client.jobs<string>('mails')
  await (await mails.work(() => undefined)).stop()
  await mails.addAll([
    { id: 'a', data: 'now' },
    { id: 'b', data: 'later', delayMs: 3_600_000 },
  ])
  for (const line of [
    'role add keys',
    'role grant keys readwrite mails.jobs/ --prefix',
    `user add root --role root --new-password-file ${file}`,
    `user add groups --role keys --new-password-file ${file}`,
    'acl allow groups read topic mails.jobs --prefix',
    'acl allow groups all group mails.jobs --prefix',
    `user add topics --role keys --new-password-file ${file}`,
    'acl allow topics all topic mails.jobs --prefix',
    'acl allow topics describe group mails.jobs --prefix',
    'auth enable',
  ]) {
    const { code, stderr } = await run(line)
    assert.equal(code, 0, `${line}: ${stderr}`)
  }

  for (const user of ['groups', 'topics'])
    for (const line of ['jobs drain mails --delayed', 'jobs obliterate mails'])
      assert.match((await runAs(user, line)).stderr, /permission|authorization/, `${user}: ${line}`)
  assert.equal((await runAs('root', 'jobs drain mails --delayed')).stdout, 'jobs removed: 2\n')
})
