import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { Server } from '../../server/main/index.ts'
import { Calls } from './calls.ts'
import { createEmbeddedEnvironment } from './environment.ts'
import { Requests } from './requests.ts'
import { settingsOf } from './settings.ts'

test('a write that exceeds the quota is not proposed', async (t) => {
  const asked: string[] = []
  const server = {
    reserveSpace: ({ kind }: { kind: string }) => {
      asked.push(kind)
      throw new QuorateError('disk-full', 'the store is at its quota')
    },
    node: { group: { propose: () => assert.fail('it was proposed') } },
    core: { catalog: { get: () => undefined } },
  } as unknown as Server
  const calls = new Calls()
  t.after(() => calls.release())
  const requests = new Requests(settingsOf({}), createEmbeddedEnvironment(true).time, server, calls)
  const put = {
    kind: 'put',
    key: utf8Encode('a'),
    value: utf8Encode('b'),
    lease: 0n,
    previous: false,
    ignoreValue: false,
    ignoreLease: false,
  } as const
  const wait = { signal: undefined, timeoutMs: 1_000 }
  await assert.rejects(requests.write(wait, put, 'put'), { code: 'disk-full' })
  assert.deepEqual(asked, ['put'])
})
