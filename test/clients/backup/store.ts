// The object store against SeaweedFS:
//   WEED=PROGRAM node --test --test-force-exit test/clients/backup/store.ts
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import test from 'node:test'
import { ListMultipartUploadsCommand } from '@aws-sdk/client-s3'
import type { ObjectStore, Time } from '../../../src/base/io/index.ts'
import { createNodeTime } from '../../../src/base/platform/index.ts'
import { openS3Store } from '../../../src/base/s3/index.ts'
import { type Fault, startSeaweed } from './seaweed.ts'

const mebibyte = 1024 * 1024
const seaweed = await startSeaweed()
const time = createNodeTime()
const store = await openS3Store('s3://backups/store', time)

async function put(target: ObjectStore, key: string, content: Buffer): Promise<void> {
  const upload = target.upload(key)
  for (let at = 0; at < content.length; at += 700_001) await upload.write(content.subarray(at, at + 700_001))
  await upload.finish()
}

test('objects of any size come back, and an aborted upload leaves no parts', async () => {
  for (const size of [0, 1, 16 * mebibyte, 32 * mebibyte + 1]) {
    const content = randomBytes(size)
    await put(store, 'sized', content)
    assert.ok(content.equals(await buffer(store.download('sized'))), `${size} bytes`)
    const [start, end] = [Math.floor(size / 7), Math.floor(size * 0.9)]
    assert.ok(content.subarray(start, end).equals(await buffer(store.download('sized', { start, end }))))
  }
  await assert.rejects(store.get('sized', 100), { code: 'data-damaged' })
  const upload = store.upload('aborted')
  await upload.write(new Uint8Array(17 * mebibyte))
  await upload.abort()
  await assert.rejects(buffer(store.download('aborted')), { code: 'file-not-found' })
  const open = await seaweed.client.send(new ListMultipartUploadsCommand({ Bucket: 'backups' }))
  assert.deepEqual(open.Uploads ?? [], [])
})

test('of concurrent conditional writes, one succeeds', async () => {
  for (let round = 0; round < 10; round++) {
    const before = await store.get('swapped', 10)
    const results = await Promise.all(
      [0, 1, 2, 3].map((writer) => store.putIf('swapped', Uint8Array.of(round, writer), before?.version)),
    )
    assert.equal(results.filter(Boolean).length, 1)
    assert.deepEqual([...(await buffer(store.download('swapped')))], [round, results.indexOf(true)])
  }
  assert.equal(await store.putIf('missing', Uint8Array.of(1), '"0"'), false)
})

test('a list continues after its first page, and one request removes many objects', async () => {
  const keys = Array.from({ length: 1_005 }, (_, at) => `many/${1_000 + at}`)
  for (const key of keys) await put(store, key, Buffer.alloc(0))
  await store.remove('many/1000')
  await store.remove('many/1000')
  const listed: string[] = []
  for await (const { key } of store.list('many/')) listed.push(key)
  assert.deepEqual(listed, keys.slice(1))
  let requestCount = 0
  seaweed.faultOf = () => void requestCount++
  await store.remove(...keys.slice(2, 1_002))
  seaweed.faultOf = () => undefined
  assert.equal(requestCount, 1)
  listed.length = 0
  for await (const { key } of store.list('many/', keys[1])) listed.push(key)
  assert.deepEqual(listed, keys.slice(1_002))
})

test('requests are repeated after refusals, lost responses and broken bodies', async () => {
  const content = randomBytes(17 * mebibyte)
  for (const fault of ['busy', 'lost', 'cut'] satisfies Fault[]) {
    let count = 0
    seaweed.faultOf = ({ method }) =>
      (fault !== 'cut' || method === 'GET') && count++ % 2 === 0 ? fault : undefined
    await put(store, fault, content)
    assert.ok(content.equals(await buffer(store.download(fault))), fault)
  }
})

test('a silent store ends in an error', async () => {
  const fast: Time = { ...time, startTimer: (delayMs, callback) => time.startTimer(delayMs / 100, callback) }
  seaweed.faultOf = () => 'silent'
  await assert.rejects((await openS3Store(store.url, fast)).get('a', 1), {
    code: 'connect-failed',
    message: /no answer for 15 s/,
  })
})
