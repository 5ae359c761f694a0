import assert from 'node:assert/strict'
import test from 'node:test'
import { run } from '../../../test/support/coordination/simulated-store.ts'

test('keys with a TTL share leases, last at least their time, and survive a revoked lease', () =>
  run(async ({ putIfAbsent, runTransaction }, program, { scheduler }) => {
    const leaseOf = async (key: string): Promise<bigint> => (await program.get(key))?.lease ?? 0n
    await Promise.all(['a', 'b'].map((key) => putIfAbsent(key, 'x', { ttlSeconds: 5 })))
    await runTransaction(async (keys) => {
      keys.putJson('long', 1, { ttlSeconds: 60 })
      keys.put('plain', 'x')
      keys.put('c', 'x', { ttlSeconds: 5 })
    })
    const lease = await leaseOf('a')
    assert.notEqual(lease, 0n)
    assert.deepEqual(await Promise.all(['b', 'c', 'plain'].map(leaseOf)), [lease, lease, 0n])
    await program.revokeLease(lease)
    assert.equal(await putIfAbsent('d', 'x', { ttlSeconds: 5 }), true)

    // By now the lease of d has less than five seconds left.
    await scheduler.wait(1_500)
    await putIfAbsent('e', 'x', { ttlSeconds: 5 })
    await scheduler.wait(4_900)
    assert.deepEqual([await program.get('d'), (await program.get('e'))?.version], [undefined, 1])
    await scheduler.wait(1_400)
    assert.equal((await program.list('')).length, 2)
  }))

test('the short timeout of one write does not fail another that needs the same lease', () =>
  run(async ({ putIfAbsent }, program) => {
    program.responseMs = 100
    const hasty = putIfAbsent('a', 'x', { ttlSeconds: 5, timeoutMs: 1 })
    const patient = putIfAbsent('b', 'x', { ttlSeconds: 5 })
    await assert.rejects(hasty, { code: 'timeout' })
    assert.equal(await patient, true)
  }))
