// `quorate jobs` through a follower of three nodes, of which one is down.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { connect } from '../../src/index.ts'
import { startTestCluster } from '../../src/testing.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, planCluster, runToEnd, temporaryDirectory } from './harness.ts'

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
    assert.equal((await mails.stats()).dead, 3)
    return true
  })
  await worker.stop()
  await mails.schedule('nightly', 'report', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' })
  await mails.schedule('daily', 'report', { everyMs: 86_400_000 })
  await mails.setKeyLimits({ inOrder: true })
  await mails.setRateLimit({ count: 5, perMs: 1_000 })

  assert.equal(await output('pause', 'mails'), 'queue mails: paused\n')
  assert.equal(
    await output('describe', 'mails'),
    `QUEUE STATE WAITING DELAYED RUNNING SLEEPING FINISHED CANCELLED DEAD OLDEST (S)
mails paused 0 0 0 0 0 0 3 -
quota: all queues use 0 MiB of 2048 MiB
rate limit: 5 per second
each key: in order
SCHEDULE WHEN MISSED LAST NEXT
daily every day last - TIME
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
  const { waiting, dead, oldestMs } = JSON.parse(await output('list', '--json'))
  assert.deepEqual([waiting, dead, oldestMs >= retriedMs && oldestMs <= Date.now()], [1, 1, true])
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
  assert.match(await output('list'), /^exports stalled 2 1 0 0 0 0 0 \d+\n.*^stalled: .* Start one/ms)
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
  assert.match(await output('stats'), /^exports running 1 1 1 0 0 0 1$/m)
  assert.equal(await output('drain', 'exports', '--delayed'), 'jobs removed: 2\n')
  released.resolve(markup)
  assert.match(
    await output('wait', 'exports', `urgent${markup}`),
    /priority: high\nprogress: "half"\nresult: "\\u001b\[2J"\n$/,
  )
  assert.equal(await refusal('wait', 'mails', 'a'), '1 quorate: job a is cancelled')
  assert.equal(await output('cancelled', 'mails'), 'TIME a normal "a"\n')
  assert.match(
    await output('finished', 'exports'),
    /^TIME urgent\S+ high "urgent" .* result: "\\u001b\[2J"\n$/,
  )
  assert.match(
    await refusal('drain', 'exports', '--delayed', '--finished'),
    /^2 .* either --delayed or --finished/,
  )
  assert.equal(await output('drain', 'exports', '--finished'), 'jobs removed: 1\n')
  assert.equal(await output('finished', 'exports'), '')
})

test('a job is shown with its whole data, its steps, its children and its failures, and keys by their backlog', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster()
  const { client, endpoints } = cluster
  const run = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await runToEnd(['jobs', ...args, `--endpoints=${endpoints}`])
    return (stdout + stderr).replaceAll(/\d{4}-\S+Z/g, 'TIME').replaceAll(/ +/g, ' ')
  }
  const imports = client.jobs<Uint8Array>('imports', { format: 'bytes' })
  const rows = client.jobs<number, number>('rows', { results: true })
  const data = `\u001b[2J${'é'.repeat(50_000)}end`
  await imports.add(Buffer.from(data), { id: 'file', key: 'acme\u202e' })
  await imports.work(
    async (job) => {
      await job.step('count', () => 600)
      if (job.attempt === 1) throw new Error('busy\u0007')
      const jobs = Array.from({ length: 600 }, (_, i) => ({ data: i, key: i < 400 ? 'large' : 'small\n' }))
      await job.children('split', rows, jobs)
    },
    { backoffMs: 1, onError: () => undefined },
  )
  await eventually('the sleep', async () => (await imports.get('file'))?.state === 'sleeping' || undefined)
  assert.equal(await run('keys', 'rows'), 'KEY WAITING RUNNING\nlarge 400 0\nsmall\\n 200 0\n')
  assert.equal(
    await run('keys', 'rows', '--limit=1', '--json'),
    '{"key":"large","waiting":400,"running":0}\n',
  )
  assert.match(
    await run('sleeping', 'imports'),
    /^TIME file normal \\u\{1b\}\[2Jé{98}… key: acme\\u\{202e\}\n$/,
  )

  const shown = await run('show', 'imports', 'file')
  assert.match(shown, /^id: file\nstate: sleeping\n.*\nkey: acme\\u\{202e\}\nfailed attempts: 1\n/s)
  assert.match(shown, /^data: \\u\{1b\}\[2Jé{50000}end$/m)
  assert.match(shown, /^FAILED ERROR\nTIME busy\\u\{7\}\n Error: busy/m)
  assert.match(shown, /^count value done TIME 600\nsplit children 0 of 600 over - -\n/m)
  assert.match(shown, /^children of split:\n(rows auto-\w+ waiting\n){20}and 580 more/m)
  assert.doesNotMatch(shown, /[^\P{Cc}\n]|\p{Cf}/u)
  const json = JSON.parse(await run('show', 'imports', 'file', '--json'))
  assert.deepEqual([json.data, json.steps[0].value], [data, 600])

  await rows.work((job) => 2 * job.data, { concurrency: 50 })
  await eventually('the end', async () => (await imports.get('file'))?.state === 'finished' || undefined)
  const children = (await run('children', 'imports', 'file', 'split', '--json')).trim().split('\n')
  assert.deepEqual(
    children.map((line) => JSON.parse(line).result),
    Array.from({ length: 600 }, (_, i) => 2 * i),
  )
  assert.match(await run('show', 'imports', 'file'), /^data: \(not kept/m)
  assert.equal(await run('show', 'imports', 'other'), 'quorate: no job with the id other is known\n')
  assert.match(await run('children', 'imports', 'file', 'count'), /has added no children as count/)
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
  await mails.create()
  // An earlier release has left these.
  for (const topic of ['mails.jobs.low', 'mails.jobs.dead', 'mails2.jobs']) await client.topic(topic).create()
  await client.topic('mails.jobs.low').publish('old')
  await run('group', 'configure', 'mails.jobs.low', 'share.auto.offset.reset=earliest')
  await run('consume', 'mails.jobs.low', '--queue=mails.jobs.low', '--count=1')
  assert.match(await run('group', 'list'), /mails\.jobs\.low/)
  await client.put('mails.jobs/notes', 'old')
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
    '1 quorate: queue mails has workers; stop them first. One that was killed counts for 30 seconds',
  )
  assert.equal((await mails.get('0'))?.state, 'delayed')
  await worker.stop()
  assert.equal(await run('jobs', 'obliterate', 'mails'), '0 deleted queue mails')
  assert.equal(await client.count('mails.jobs/'), 0)
  assert.deepEqual((await run('topic', 'list')).match(/mails\S+/g), ['mails2.jobs'])
  assert.doesNotMatch(await run('group', 'list'), /mails\./)
  assert.equal(await run('jobs', 'obliterate', 'mails'), '1 quorate: there is no queue mails')
  assert.equal((await kept.get('a'))?.state, 'waiting')

  assert.equal((await mails.add('anew', { id: 'a' })).isNew, true)
  assert.match(await run('jobs', 'stats'), /^mails +stalled +1( +0){6}$/m)

  // This queue has never taken over the topic with its name.
  assert.equal(await run('jobs', 'obliterate', 'mails2'), '0 deleted queue mails2')
  assert.match(await run('topic', 'list'), /mails2\.jobs/)
})

test('a queue without topics is deleted on a node without a Kafka port, whose doctor sees its quota', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1, ['--listen-kafka-urls=', '--jobs-quota-bytes=100000'])
  await cluster.start()
  await using client = connect(cluster.endpoints)
  const run = async (...args: string[]): Promise<string> =>
    (await runToEnd([...args, `--endpoints=${cluster.endpoints}`])).stdout
  await client.jobs('mails').add('x'.repeat(90_000))
  assert.match(await run('doctor'), /The job queues use \d+ MiB of their quota/)
  assert.equal(await run('jobs', 'obliterate', 'mails'), 'deleted queue mails\n')
  assert.doesNotMatch(await run('doctor'), /job queues/)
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
  await mails.create()
  await mails.addAll([
    { id: 'a', data: 'now' },
    { id: 'b', data: 'later', delayMs: 3_600_000 },
  ])
  for (const line of [
    'role add keys',
    'role grant keys readwrite mails.jobs/ --prefix',
    `user add root --role root --new-password-file ${file}`,
    `user add keys --role keys --new-password-file ${file}`,
    'acl allow keys read topic mails.jobs --prefix',
    `user add topics --new-password-file ${file}`,
    'acl allow topics all topic mails.jobs --prefix',
    'auth enable',
  ]) {
    const { code, stderr } = await run(line)
    assert.equal(code, 0, `${line}: ${stderr}`)
  }

  for (const user of ['keys', 'topics'])
    for (const line of ['jobs drain mails --delayed', 'jobs obliterate mails'])
      assert.match((await runAs(user, line)).stderr, /permission|authorization/, `${user}: ${line}`)
  assert.match((await runAs('root', 'topic list')).stdout, /mails\.jobs/)
  assert.equal((await runAs('root', 'jobs drain mails --delayed')).stdout, 'jobs removed: 2\n')
})
