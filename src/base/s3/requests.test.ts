import assert from 'node:assert/strict'
import test from 'node:test'
import { parseStoreUrl, type Time } from '../io/index.ts'
import { createNodeTime } from '../platform/index.ts'
import type { Sdk } from './lazy.cjs'
import { Requests } from './requests.ts'
import type { S3Client } from './sdk.ts'

test('a store that has worked and falls silent is reported within two minutes', async () => {
  for (const bytes of [0, 4 * 1024 * 1024]) {
    let waitedMs = 0
    const time: Time = {
      ...createNodeTime(),
      startTimer(delayMs, callback) {
        const immediate = setImmediate(() => {
          waitedMs += delayMs
          callback()
        })
        return { cancel: () => clearImmediate(immediate) }
      },
    }
    const requests = new Requests({} as Sdk, {} as S3Client, parseStoreUrl('s3://bucket'), time)
    const request = { verb: 'read', key: 'a', bytes } as const
    await requests.run(request, () => Promise.resolve())
    await assert.rejects(
      requests.run(request, () => new Promise(() => undefined)),
      /no answer for/,
    )
    assert.ok(30_000 < waitedMs && waitedMs < 100_000, `it took ${waitedMs} ms`)
  }
})
