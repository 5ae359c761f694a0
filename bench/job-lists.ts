// The time for one page of a list of jobs, among a thousand and among a million: `npm run bench -- job-lists [COUNT]`.
import assert from 'node:assert/strict'
import { connect, type Jobs } from '../src/index.ts'
import { command } from '../test/support/program.ts'
import { startJobNodes } from './compare/servers.ts'
import { median } from './median.ts'

type State = 'waiting' | 'delayed'

const counts = [1_000, Number(process.argv[2] ?? 1_000_000)]
const rounds = 100
const pageLength = 100
const jobsPerCall = 5_000
const hourMs = 3_600_000
const mail = { to: 'ada@example.com', template: 'welcome', language: 'en' }

const cluster = await startJobNodes(command)
const client = connect(cluster.endpoints)
try {
  const rows = []
  for (const state of ['waiting', 'delayed'] as const) {
    const lists = []
    for (const [i, count] of counts.entries()) {
      const queue = client.jobs(`${state}-${i}`)
      await fill(queue, state, count)
      lists.push({ queue, middle: await middleOf(queue, state, count) })
    }
    for (const page of ['first', 'middle']) {
      const times = lists.map((): number[] => [])
      for (let round = 0; round < rounds; round++)
        for (const [i, { queue, middle }] of lists.entries())
          times[i]?.push(await pageMs(queue, state, page === 'first' ? undefined : middle))
      const [smallMs = 0, largeMs = 0] = times.map(median)
      rows.push({
        state,
        page,
        smallMs: rounded(smallMs),
        largeMs: rounded(largeMs),
        ratio: rounded(largeMs / smallMs),
      })
    }
  }
  console.log(`medians of ${rounds} pages with ${pageLength} jobs, among ${counts.join(' and ')}`)
  console.table(rows)
} finally {
  await client.close()
  await cluster.stop()
}

/** Delays are spread over the day that begins in two hours. */
async function fill(queue: Jobs<unknown>, state: State, count: number): Promise<void> {
  const delayOf = (i: number): number =>
    state === 'delayed' ? Math.round((2 + (24 * i) / count) * hourMs) : 0
  for (let first = 0; first < count; first += jobsPerCall) {
    const length = Math.min(jobsPerCall, count - first)
    await queue.addAll(Array.from({ length }, (_, i) => ({ data: mail, delayMs: delayOf(first + i) })))
  }
}

/** Reads the whole list, which must have each job, and returns where its second half begins. */
async function middleOf(queue: Jobs<unknown>, state: State, count: number): Promise<string | undefined> {
  const ids = new Set<string>()
  let [next, middle]: (string | undefined)[] = []
  do {
    const page = await queue.list(state, { limit: 500, after: next })
    for (const { id } of page.jobs) ids.add(id)
    next = page.next
    if (ids.size <= count / 2) middle = next
  } while (next !== undefined)
  assert.equal(ids.size, count)
  return middle
}

async function pageMs(queue: Jobs<unknown>, state: State, after: string | undefined): Promise<number> {
  const beganMs = performance.now()
  const { jobs } = await queue.list(state, { limit: pageLength, after })
  assert.equal(jobs.length, pageLength)
  return performance.now() - beganMs
}

function rounded(value: number): number {
  return Math.round(100 * value) / 100
}
