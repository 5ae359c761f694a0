import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { connect, openQuorate } from '../../index.ts'
import { type BatchOptions, program, runBatch } from '../../streams.ts'

const sizes = program('sizes')
sizes
  .stream<{ team: string; size: number }>('files')
  .groupBy(({ team }) => team)
  .sum(({ size }) => size)
  .to('totals')

test('options that name no definite job are refused before any request', async () => {
  await using client = connect({ brokers: 'broker.invalid' })
  const range = { topic: 'files', partition: 0, start: 0, end: 1 }
  for (const [options, message] of [
    [{}, /needs a name \(job\) or an end \(until\)/],
    [{ from: 2, until: 1 }, /range of a batch job is empty/],
    [{ until: new Date('never') }, /until must be a valid Date/],
    [{ job: 'a\nb' }, /job must be one line/],
    [{ job: 'a', revision: 3 }, /revision needs keys/],
    [{ job: 'a', keys: 'files/' }, /keys must have a prefix for each topic/],
    [{ job: 'a', offsets: [range, range] }, /has two ranges/],
    [{ job: 'a', offsets: [{ ...range, end: undefined }] }, /needs a partition, a start, and an end/],
    [{ job: 'a', untill: 1 }, /no field "untill"/],
  ] as const)
    await assert.rejects(runBatch(client, sizes, options as BatchOptions), message)
})

test('a job over keys reads them at one revision while they change, and again later', async (t) => {
  if (isLeftOut(t)) return
  await using quorate = await openQuorate()
  const put = (n: number, size: number) =>
    quorate.put(`files/${n}`, JSON.stringify({ team: `t${n % 2}`, size }))
  const written = await Promise.all(Array.from({ length: 100 }, (_, n) => put(n, n)))
  const revision = Math.max(...written.map((each) => each.revision))
  const options = { keys: { files: 'files/' }, stateDirectory: false, partitions: 2 } as const
  const changes: Promise<unknown>[] = []
  const onProgress = (): void => void changes.push(put(99 - (changes.length % 100), 1_000))
  await runBatch(quorate, sizes, { ...options, job: 'now', onProgress })
  await Promise.all(changes)
  const { outputs } = await runBatch(quorate, sizes, { ...options, job: 'then', revision })
  assert.deepEqual(outputs, { totals: 2 })
  const totals: string[] = []
  for await (const { key, value } of quorate.topic('totals').consume({ from: 'start' }))
    if (totals.push(`${key}=${value}`) === 4) break
  assert.deepEqual(totals.sort(), ['t0=2450', 't0=2450', 't1=2500', 't1=2500'])
  await quorate.compact(revision + 1)
  await assert.rejects(runBatch(quorate, sizes, { ...options, job: 'late', revision }), {
    code: 'revision-compacted',
  })
})
