// The simulated disk has no real names and sizes, so this one test uses files.
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { offsetsOf, PartitionWriter } from '../../../test/support/broker/batches.ts'
import { silentLogger } from '../../base/io/index.ts'
import { createNodeDisk } from '../../base/platform/index.ts'
import { concatBytes } from '../../base/util/index.ts'
import { PartitionFiles } from './partition-files.ts'

test('real files have the names and bytes that the format describes', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-partitions-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const options = { disk: createNodeDisk(), logger: silentLogger, directory: `${directory}/events` }
  const files = new PartitionFiles(options)
  const name = `${'0f'.repeat(16)}-7`
  const writer = new PartitionWriter(name)
  // More than one write takes.
  const many = writer.append(new Array(5000).fill({ size: 70 }))
  const next = writer.append([{}], true)
  await files.commit({ restored: new Map(), removed: [], appends: [many, next] })
  assert.deepEqual(readdirSync(`${options.directory}/${name}`), [
    '00000000000000000000.index',
    '00000000000000000000.log',
    '00000000000000005000.log',
  ])
  const segment = `${options.directory}/${name}/00000000000000000000.log`
  assert.deepEqual(new Uint8Array(readFileSync(segment)), concatBytes(many.batches))

  // A process that was killed during an append.
  await files.commit({ restored: undefined, removed: [], appends: [{ ...next, position: 100 }] })
  await files.close()
  const later = new PartitionFiles(options)
  await later.commit({ restored: new Map([[name, writer.segments]]), removed: [], appends: [] })
  assert.equal(statSync(segment.replace('0000.log', '5000.log')).size, 100)
  assert.deepEqual(offsetsOf(await later.read(name, writer.segments, 4998, 1000)), [4998, 4999, 5000])
  await later.commit({
    restored: undefined,
    removed: [{ partition: name, segments: undefined }],
    appends: [],
  })
  assert.deepEqual(readdirSync(options.directory), [])
  await later.close()
})
