import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { type ErrorCode, errorCodes, hexFromBytes, QuorateError } from '../../base/util/index.ts'
import type { RpcOptions } from '../../replication/groups/index.ts'
import { callNode, callWithRetries, type Route } from './calls.ts'
import { textCodec } from './codecs.ts'
import { groupCallTags, rpcKinds } from './kinds.ts'
import type { Idempotency, Method, Target } from './method.ts'
import { Registry, serve } from './registry.ts'

const targets: readonly Target[] = ['voter', 'leader', 'core-leader', 'controller']
const lostCodes: readonly ErrorCode[] = [
  'timeout',
  'connect-failed',
  'connection-lost',
  'leader-changed',
  'stopped',
  'outcome-unknown',
]
const refusalCodes: readonly ErrorCode[] = [
  'not-leader',
  'no-leader',
  'unimplemented',
  'leader-wait-timeout',
  'disk-full',
]

function methodOf<To extends Target>(target: To, idempotency: Idempotency): Method<To, string, string> {
  return { kind: rpcKinds.contacts, target, idempotency, request: textCodec, response: textCodec }
}

/** A clock that jumps to the end of each timer. */
function jumpingTime(): Time {
  let nowMs = 0
  const startTimer = (delayMs: number, callback: () => void) => {
    nowMs += delayMs
    queueMicrotask(callback)
    return { cancel: () => undefined }
  }
  return { monotonicMs: () => nowMs, startTimer } as Partial<Time> as Time
}

interface Script {
  /** The errors of the attempts. Further attempts succeed. */
  readonly errors: readonly ErrorCode[]
  readonly stopsAfter?: number
  readonly timeoutMs?: number
  readonly guard?: WriteGuard
}

/** Returns the response or the error code of a call that has time for three attempts, and the options of each attempt. */
async function run(
  target: Target,
  idempotency: Idempotency,
  { errors, stopsAfter, timeoutMs = 30, guard }: Script,
) {
  const sent: RpcOptions[] = []
  const route: Route<Target> = {
    target,
    name: 'it',
    time: jumpingTime(),
    retryMs: 10,
    attemptMs: 4,
    async send(_, options) {
      const code = errors[sent.length]
      sent.push(options)
      if (code !== undefined) throw new QuorateError(code, '')
      return textCodec.encode('done')
    },
    isStopped: () => sent.length === stopsAfter,
  }
  const call = callWithRetries(route, methodOf(target, idempotency), '', { timeoutMs, guard })
  return { result: await call.catch((error: QuorateError) => error.code), sent }
}

test('a method that must run once is sent again only after a refusal', async () => {
  for (const target of targets)
    for (const idempotency of ['once', 'perishable'] as const)
      for (const code of errorCodes) {
        const { result, sent } = await run(target, idempotency, { errors: [code] })
        assert.ok(sent.length === 1 || refusalCodes.includes(code), `${target} ${code}`)
        if (sent.length === 1) assert.equal(result, lostCodes.includes(code) ? 'outcome-unknown' : code)
        assert.deepEqual(sent[0], {
          timeoutMs: 30,
          isSentOnce: true,
          isPerishable: idempotency === 'perishable',
        })
      }
})

test('after a lost attempt, nothing says that an idempotent call has not run', async () => {
  const leaving = (): WriteGuard => {
    const admit = async (): Promise<void> => {
      if (isDelayed) throw new QuorateError('leader-wait-timeout', 'its client has left')
    }
    let isDelayed = false
    const delay = (): void => {
      isDelayed = true
    }
    return { admit, delay } as WriteGuard
  }
  for (const target of targets)
    for (const lost of lostCodes) {
      const resultOf = async (script: Script): Promise<string> =>
        (await run(target, 'idempotent', script)).result
      assert.equal(await resultOf({ errors: [lost] }), 'done')
      assert.equal(await resultOf({ errors: [lost, 'topic-not-found'] }), 'topic-not-found')
      assert.equal(await resultOf({ errors: [lost], stopsAfter: 1 }), 'outcome-unknown')
      assert.equal(await resultOf({ errors: [lost], guard: leaving() }), 'outcome-unknown')
      for (const code of [...refusalCodes, 'overloaded'] as const)
        assert.equal(
          await resultOf({ errors: [lost, code, code] }),
          'outcome-unknown',
          `${target} ${lost} ${code}`,
        )
    }
})

test('a call that was only refused says that nothing was done, and a safe one times out', async () => {
  const errors = ['no-leader', 'not-leader', 'unimplemented'] as const
  assert.equal((await run('leader', 'once', { errors })).result, 'leader-wait-timeout')
  assert.equal((await run('leader', 'once', { errors, stopsAfter: 2 })).result, 'stopped')
  assert.deepEqual(await run('leader', 'once', { errors: [], timeoutMs: 0 }), {
    result: 'leader-wait-timeout',
    sent: [],
  })
  const { result, sent } = await run('voter', 'safe', { errors: ['timeout', 'overloaded', 'disk-full'] })
  assert.deepEqual([result, sent.map(({ timeoutMs }) => timeoutMs)], ['timeout', [4, 8, 8]])
})

test('the transport may repeat a call to a node only if its method may be repeated', async () => {
  const sentOnce: unknown[] = []
  const call = async (_: bigint, request: Uint8Array, { isSentOnce }: RpcOptions): Promise<Uint8Array> => {
    sentOnce.push(isSentOnce)
    return request
  }
  for (const idempotency of ['safe', 'idempotent', 'once', 'perishable'] as const)
    await callNode({ call }, 2n, methodOf('node', idempotency), '', 1)
  assert.deepEqual(sentOnce, [false, false, true, true])
})

test('a request has the bytes of release 0.3.0, and reaches the handler of its kind, tag and name', async () => {
  const base = methodOf('leader', 'safe')
  const ofGroup = { ...base, kind: rpcKinds.groupCall }
  const methods: Record<string, Method<'leader', string, string>> = {
    '013478': base,
    '011802ac0278': { ...base, kind: rpcKinds.feed, tag: 2, hasTimeout: true },
    '01170307ac0278': { ...ofGroup, tag: groupCallTags.transferLeadership },
    '01170107ac0204656e647378': { ...ofGroup, tag: groupCallTags.partitionGroup, name: 'ends' },
    '01170107ac0204686f6c6478': { ...ofGroup, tag: groupCallTags.partitionGroup, name: 'hold' },
  }
  const registry = new Registry()
  const sent: string[] = []
  const responses: string[] = []
  const route: Route<'leader'> = {
    target: 'leader',
    name: 'group 7',
    group: 7,
    time: jumpingTime(),
    retryMs: 1,
    send(request) {
      sent.push(hexFromBytes(request))
      return registry.dispatch(request)
    },
    isStopped: () => false,
  }
  for (const [at, method] of Object.values(methods).entries())
    serve(registry, method, (body, { group, timeoutMs }) => `${at} ${body} ${group} ${timeoutMs}`)
  for (const method of Object.values(methods))
    responses.push(await callWithRetries(route, method, 'x', { timeoutMs: 300 }))
  assert.deepEqual(sent, Object.keys(methods))
  assert.deepEqual(responses, ['0 x 0 0', '1 x 0 300', '2 x 7 300', '3 x 7 300', '4 x 7 300'])
  await assert.rejects(registry.dispatch(Uint8Array.fromHex('01170107ac020178')), { code: 'unimplemented' })
})
