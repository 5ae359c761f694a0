// Several calls of one client, with one lease, for one lock or election.
import assert from 'node:assert/strict'
import test from 'node:test'
import { openEtcdApi, PendingCall, settle } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'

const methods = [
  { name: 'Lock', path: '/v3lockpb.Lock/Lock', request: 'LockRequest', more: '' },
  {
    name: 'Campaign',
    path: '/v3electionpb.Election/Campaign',
    request: 'CampaignRequest',
    more: ', value: v',
  },
] as const
const askAgain = 'quorate: another call with this lease has left the line; ask again'

const endingsOf = (...calls: PendingCall[]): string[] =>
  calls.map(({ ending }) => (ending instanceof Error ? ending.message : ending))

/** Lease 1 is the owner, and leases 2 and 3 exist. */
async function openLine({ path, request, more }: (typeof methods)[number]) {
  const api = openEtcdApi(openTestCore())
  for (const id of [1, 2, 3])
    await api.call('/etcdserverpb.Lease/LeaseGrant', encodeText('LeaseGrantRequest', `{id: ${id}, ttl: 60}`))
  const method = api.services.get(path)
  assert.ok(method?.kind === 'unary')
  const begin = (lease: number): PendingCall => {
    const call = new PendingCall(method, { path })
    call.write(encodeText(request, `{name: l, lease: ${lease}${more}}`))
    return call
  }
  const enter = async (lease: number): Promise<PendingCall> => {
    const call = begin(lease)
    await settle()
    return call
  }
  const unlock = async (lease: number): Promise<void> => {
    await api.call('/v3lockpb.Lock/Unlock', encodeText('UnlockRequest', `{key: l/${lease}}`))
    await settle()
  }
  const cancel = async (call: PendingCall): Promise<void> => {
    call.cancel()
    await settle()
  }
  /** The next proposal waits, as on a paused member, until the returned function is called. */
  const delayProposal = (): (() => Promise<void>) => {
    const { group } = api
    const propose = group.propose.bind(group)
    const delay = Promise.withResolvers<void>()
    group.propose = (...args) => {
      group.propose = propose
      return delay.promise.then(() => propose(...args))
    }
    return async () => {
      delay.resolve()
      await settle()
    }
  }
  const isInLine = (lease: number): boolean =>
    api.core.lease(BigInt(lease), api.time.monotonicMs())?.keys.length === 1
  await enter(1)
  return { api, begin, enter, unlock, cancel, delayProposal, isInLine }
}

for (const method of methods) {
  test(`${method.name}: a late withdrawal does not take the key from a retry that has become the owner`, async () => {
    for (const isFreeBeforeRetry of [false, true]) {
      const { enter, unlock, cancel, delayProposal } = await openLine(method)
      const [abandoned, next] = [await enter(2), await enter(3)]
      const withdraw = delayProposal()
      await cancel(abandoned)
      if (isFreeBeforeRetry) await unlock(1)
      const retry = await enter(2)
      await unlock(1)
      await withdraw()
      assert.deepEqual(endingsOf(retry, next), ['ended', 'open'])
    }
  })

  test(`${method.name}: a retry keeps the place of an abandoned call, and leaves the line when it is cancelled`, async () => {
    const { enter, cancel, isInLine } = await openLine(method)
    const [abandoned, retry] = [await enter(2), await enter(2)]
    await cancel(abandoned)
    assert.deepEqual([endingsOf(retry), isInLine(2)], [['open'], true])
    await cancel(retry)
    assert.equal(isInLine(2), false)
  })

  test(`${method.name}: a retry enters anew if the key is withdrawn before its claim`, async () => {
    const { begin, enter, unlock, cancel, delayProposal } = await openLine(method)
    const abandoned = await enter(2)
    const retry = begin(2)
    const claim = delayProposal()
    await settle()
    await cancel(abandoned)
    await claim()
    await unlock(1)
    assert.deepEqual(endingsOf(retry), ['ended'])
  })

  test(`${method.name}: an abandoned call that arrives after its retry changes nothing`, async () => {
    const { api, enter, unlock, cancel, delayProposal } = await openLine(method)
    const arrive = delayProposal()
    const abandoned = await enter(2)
    const retry = await enter(2)
    const { revision } = api.core
    await cancel(abandoned)
    await arrive()
    assert.equal(api.core.revision, revision)
    await unlock(1)
    assert.deepEqual(endingsOf(retry), ['ended'])
  })

  test(`${method.name}: an owner keeps its key, although another call had the latest claim`, async () => {
    const { enter, unlock, cancel, delayProposal } = await openLine(method)
    const [earlier, later, next] = [await enter(2), await enter(2), await enter(3)]
    const withdraw = delayProposal()
    await cancel(later)
    await unlock(1)
    await withdraw()
    assert.deepEqual(endingsOf(earlier, next), ['ended', 'open'])
  })

  test(`${method.name}: a cancelled call of the owner does not withdraw its key`, async () => {
    const { api, enter, cancel, delayProposal, begin, isInLine } = await openLine(method)
    // After this put, the member does not know the latest claim, as if another one had reported it.
    await api.call('/etcdserverpb.KV/Put', encodeText('PutRequest', '{key: l/1, lease: 1}'))
    const next = await enter(2)
    const again = begin(1)
    const claim = delayProposal()
    await settle()
    await cancel(again)
    await claim()
    assert.deepEqual([endingsOf(next), isInLine(1)], [['open'], true])
  })

  test(`${method.name}: a call whose key a later one has withdrawn is told to ask again`, async () => {
    const { enter, cancel } = await openLine(method)
    const [earlier, later] = [await enter(2), await enter(2)]
    await cancel(later)
    assert.deepEqual(endingsOf(earlier), [askAgain])
  })

  test(`${method.name}: a cancelled waiter leaves the line after an election`, async () => {
    const { api, enter, cancel, isInLine } = await openLine(method)
    const waiter = await enter(2)
    const { group } = api
    const propose = group.propose.bind(group)
    group.failures.set('propose', 'leader-wait-timeout')
    group.propose = (...args) => propose(...args).finally(() => group.failures.clear())
    await cancel(waiter)
    assert.equal(isInLine(2), false)
  })
}
