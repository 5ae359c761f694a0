import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { openQuorate } from '../../index.ts'
import { program, startWorker, type WorkerOptions } from '../../streams.ts'

test('a worker with state on disk answers queries, refuses bad ones, and ends with its node', async (t) => {
  if (isLeftOut(t)) return
  const stateDirectory = mkdtempSync(join(tmpdir(), 'streams-'))
  t.after(() => rmSync(stateDirectory, { recursive: true }))
  await using quorate = await openQuorate()
  const visits = program('visits')
  const pages = visits
    .stream<{ user: number; page: string }>('clicks')
    .groupBy(({ user }) => user)
    .aggregate({ name: 'pages', initial: () => new Set<string>(), add: (seen, { page }) => seen.add(page) })
  pages.map(({ size }) => size).to('sizes')
  const start = (options?: object) =>
    startWorker(quorate, visits, { stateDirectory, ...options } as WorkerOptions)
  await assert.rejects(start(), { code: 'topic-not-found' })
  await assert.rejects(start({ sessionMs: 1 }), /sessionMs must be a whole number from 6000/)
  await assert.rejects(start({ partition: 1 }), /no field "partition"/)
  await assert.rejects(
    startWorker({} as typeof quorate, visits),
    /must be a result of openQuorate or connect/,
  )

  const clicks = quorate.topic('clicks')
  await clicks.create({ partitions: 2 })
  await clicks.publishAll(['a', 'b', 'a'].map((page) => ({ value: { user: 7, page } })))
  const worker = await start({ compression: 'gzip' })
  for await (const { value } of quorate.topic('sizes').consume({ from: 'start' })) if (value === 2) break
  const options = { timeoutMs: 60_000 }
  assert.deepEqual(await worker.get(pages, 7, options), new Set(['a', 'b']))
  await assert.rejects(worker.get(pages, 'x'.repeat(5_000)), /the key has more than 1000 bytes/)
  await assert.rejects(worker.get('page', 7), /has no table page; it has pages/)
  await assert.rejects(worker.get(pages, 7, { signal: AbortSignal.abort() }), { code: 'cancelled' })
  assert.equal(await worker.get('pages', 8, options), undefined)
  await quorate.close()
  await worker.done
  await assert.rejects(worker.get(pages, 7), { code: 'stopped' })
})
