// Runs the programs in examples/ as their README says.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { openQuorate, type Quorate } from '../src/index.ts'
import { type Program, startProgram, temporaryDirectory } from './processes/harness.ts'
import { installedPackage, writeProgram } from './support/package.ts'
import { isLeftOut } from './support/slow.ts'

const sourceOf = (name: string): string =>
  readFileSync(join(installedPackage ?? '.', `examples/${name}.ts`), 'utf8')

async function openNode(t: TestContext): Promise<Quorate> {
  const quorate = await openQuorate({ listen: 0, listenKafka: 0 })
  t.after(() => quorate.close())
  return quorate
}

/** It runs in a directory of its own, where a stream worker keeps its state. */
async function start(
  t: TestContext,
  quorate: Quorate | undefined,
  name: string,
  ...args: readonly string[]
): Promise<Program> {
  let program: Program | undefined
  // Before the directory is removed.
  t.after(async () => {
    program?.send('SIGKILL')
    await program?.ended()
  })
  const directory = temporaryDirectory(t)
  const path = writeProgram(join(directory, name), sourceOf(name))
  const inDirectory = ['sh', '-c', 'cd "$0" && exec "$@"', directory]
  program = startProgram(args, { QUORATE_ENDPOINTS: quorate?.clientUrl ?? '' }, inDirectory, path)
  return program
}

test('a job runner continues where a killed one has stopped, and no job is counted twice', async (t) => {
  if (isLeftOut(t)) return
  const quorate = await openNode(t)
  const ada = await start(t, quorate, 'job-runner', 'ada')
  await ada.printed('ada has done job 2')
  const bob = await start(t, quorate, 'job-runner', 'bob')
  await bob.printed('bob waits')
  ada.send('SIGKILL')
  await ada.ended()
  await bob.printed('bob has done job')
  const jobs = [...(ada.stdout + bob.stdout).matchAll(/has done job (\d+)/g)].map(([, job]) => Number(job))
  // The last job of a killed program can be counted and not be printed.
  assert.equal(new Set(jobs).size, jobs.length)
  assert.ok(Math.max(...jobs) - jobs.length <= 1, jobs.join())
})

test('feature flags change in a running program, and an invalid one is ignored', async (t) => {
  if (isLeftOut(t)) return
  const quorate = await openNode(t)
  const program = await start(t, quorate, 'feature-flags')
  await program.printed('A book costs 20.')
  await quorate.put('/flags/shop', '{"discount":20}')
  await program.printed('A book costs 16.')
  await quorate.put('/flags/shop', '{"discount":200}')
  await quorate.put('/flags/shop', '{"discount":50}')
  await program.printed('A book costs 10.')
  assert.equal(program.stdout.match(/costs/g)?.length, 3)
})

test('a client finds web servers, and forgets one that was killed', async (t) => {
  if (isLeftOut(t)) return
  const quorate = await openNode(t)
  const [one, two] = [
    await start(t, quorate, 'service-discovery', 'serve'),
    await start(t, quorate, 'service-discovery', 'serve'),
  ]
  await Promise.all([one.printed('serving on port'), two.printed('serving on port')])
  const client = await start(t, quorate, 'service-discovery', 'ask')
  await client.printed(`2 found: hello from process ${one.pid}`)
  await client.printed(`2 found: hello from process ${two.pid}`)
  one.send('SIGKILL')
  await client.printed(`1 found: hello from process ${two.pid}`)
})

test('a consumer gets the event of each new order once', async (t) => {
  if (isLeftOut(t)) return
  const program = await start(t, undefined, 'outbox')
  assert.equal((await program.ended(60_000)).code, 0, program.stderr)
  assert.equal(
    program.stdout,
    `order 1 is new: true
order 1 is new: false
order 2 is new: true
event for order 1: ordered a book
event for order 2: ordered a pen
`,
  )
})

test('the first program of the page about streams counts orders per customer and minute', async (t) => {
  if (isLeftOut(t)) return
  assert.ok(readFileSync('docs/use/streams.md', 'utf8').includes(sourceOf('orders-per-minute')))
  const quorate = await openNode(t)
  const [orders, counts] = [quorate.topic('orders'), quorate.topic('orders-per-minute')]
  for (const topic of [orders, counts]) await topic.create({ partitions: 1 })
  for (const [customer, timeMs] of [
    ['ada', 0],
    ['bob', 1],
    ['ada', 59_999],
    ['ada', 65_000],
  ] as const)
    await orders.publish({ customer }, { timeMs })

  const program = await start(t, quorate, 'orders-per-minute')
  const consumer = counts.consume()
  const ended = program.ended(120_000).finally(() => consumer.stop())
  const results: unknown[] = []
  try {
    for await (const { value } of consumer) if (results.push(value) === 2) break
  } finally {
    program.send('SIGKILL')
    await ended
  }
  const minute = { startMs: 0, endMs: 60_000 }
  const expected = [
    { key: 'ada', ...minute, value: 2 },
    { key: 'bob', ...minute, value: 1 },
  ]
  assert.deepEqual(results, expected, program.stderr)
})

test('a search finds a product as soon as its price has fallen', async (t) => {
  if (isLeftOut(t)) return
  const quorate = await openQuorate({ listen: 0, listenRedis: 0 })
  t.after(() => quorate.close())
  const script = join(installedPackage ?? '.', 'examples/product-search.sh')
  const withCommand = ['sh', '-c', 'QUORATE="$*" sh "$0"', script]
  const program = startProgram([], { QUORATE_ENDPOINTS: quorate.clientUrl ?? '' }, withCommand)
  assert.equal((await program.ended(120_000)).code, 0, program.stderr)
  const found = program.stdout.match(/(?<=\b(name|count|from)\t).+/g)
  assert.deepEqual(found, ['Wooden chair', 'Folding steel chair', 'Wooden chair', '2', '39', '1', '199'])
})
