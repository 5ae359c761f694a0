// Keys with their history and leases, and users.
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { eventually } from '../processes/harness.ts'
import { allKeys, bytes, messagesOf, numberOf, revisionOf } from '../support/keys.ts'
import type { Message, Value } from '../support/protobuf.ts'
import { withClient } from './library.ts'
import type { Sample, Server } from './sample.ts'

const lease = { ID: 7n, TTL: 3_600 }
const compactedRevision = 20
const roundCount = 150
/** A week and an hour. No sample grants such a lease. */
const migrationLeaseSeconds = 608_400

export const keys: Sample = {
  async write({ node }) {
    for (const ID of [lease.ID, 8n])
      await eventually(`the lease ${ID}`, async () => {
        const { code, text } = await node.call('leaseGrant', { ...lease, ID })
        // An attempt that has timed out may have granted it.
        assert.ok(code === 0 || text === 'etcdserver: lease already exists', text)
        return true
      })
    // Enough for several snapshots and log segments.
    for (let i = 0; i < roundCount; i++) {
      await node.must('put', { key: bytes(`key/${i % 40}`), value: bytes(`${i} `.repeat(i)) })
      if (i % 10 === 9) await node.must('deleteRange', { key: bytes(`key/${i % 7}`) })
    }
    await node.must('put', { key: Uint8Array.of(0, 255), value: new Uint8Array(100_000).fill(200) })
    await node.must('put', { key: bytes('long'.repeat(1_000)), value: bytes('') })
    await node.must('put', { key: bytes('leased'), value: bytes('a'), lease: lease.ID })
    await node.must('put', { key: bytes('revoked'), value: bytes('b'), lease: 8n })
    await node.must('leaseRevoke', { ID: 8n })
    const puts = ['both/1', 'both/2'].map((key) => ({ request_put: { key: bytes(key), value: bytes(key) } }))
    await node.must('txn', { success: puts })
    await node.must('compact', { revision: compactedRevision })
  },

  async read({ node }) {
    const revision = revisionOf(await node.must('range', { key: bytes('any') }))
    const history = []
    for (let at = compactedRevision; at <= revision; at++) {
      const range = { ...allKeys, revision: at }
      // The history of a backup ends at the first revision that its restore has skipped.
      if ((await node.call('range', range)).text?.includes('compacted')) break
      history.push((await node.must('range', range)).kvs)
    }
    // The migration of job queues adds revisions that change only their keys.
    while (
      history.length > 1 &&
      isDeepStrictEqual(outsideQueues(history.at(-1)), outsideQueues(history.at(-2)))
    )
      history.pop()
    assert.ok(history.length > roundCount - compactedRevision)
    const compacted = await node.call('range', { ...allKeys, revision: compactedRevision - 1 })
    const { grantedTTL, keys } = await node.must('leaseTimeToLive', { ID: lease.ID, keys: true })
    assert.equal(numberOf(grantedTTL), lease.TTL)
    const { leases } = await node.must('leaseLeases', {})
    // The list has no promised order.
    const leaseIds = new Set<unknown>()
    for (const { ID } of messagesOf(leases)) {
      const { grantedTTL: seconds } = await node.must('leaseTimeToLive', { ID })
      // The migration of job queues grants leases for the keys that stop old workers.
      if (numberOf(seconds) !== migrationLeaseSeconds) leaseIds.add(ID)
    }
    return { history, compacted: compacted.text, keys, leaseIds }
  },

  async resume({ node }) {
    const before = revisionOf(await node.must('range', { key: bytes('any') }))
    const revision = revisionOf(await node.must('leaseRevoke', { ID: lease.ID }))
    const countAt = async (at: number): Promise<number> =>
      messagesOf((await node.must('range', { key: bytes('leased'), revision: at })).kvs).length
    // The migration of job queues may write between the two calls.
    assert.ok(revision > before)
    assert.deepEqual([await countAt(revision - 1), await countAt(revision), await countAt(0)], [1, 0, 0])
  },
}

function outsideQueues(pairs: Value | undefined): Message[] {
  return messagesOf(pairs).filter(({ key }) => !Buffer.from(key as Uint8Array).includes('.jobs/'))
}

/** A key with a TTL, and another one with a time just after the grant of its lease. */
export const deadlines: Sample = {
  write: (server, library) =>
    withClient(server, library, async (client) => {
      await client.put('expiring', '', { ttlSeconds: 3_600 })
      await client.put('expiring-since', `${Date.now()}`)
    }),

  read: async (server) => (await leaseOfExpiringKey(server)).grantedSeconds,

  /** An ordinary lease would have begun again with the start of the node. */
  resume: (server, library) =>
    withClient(server, library, async (client) => {
      const passedSeconds = (Date.now() - Number(await client.getText('expiring-since'))) / 1_000
      const { grantedSeconds, leftSeconds } = await leaseOfExpiringKey(server)
      const errorSeconds = grantedSeconds - passedSeconds - leftSeconds
      assert.ok(errorSeconds > -1 && errorSeconds < 60, `${leftSeconds} s are left after ${passedSeconds} s`)
    }),
}

async function leaseOfExpiringKey({ node }: Server) {
  const [stored] = messagesOf((await node.must('range', { key: bytes('expiring') })).kvs)
  const { grantedTTL, TTL } = await node.must('leaseTimeToLive', { ID: stored?.lease })
  return { grantedSeconds: numberOf(grantedTTL), leftSeconds: numberOf(TTL) }
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Access control stays off until `resume`, so the other samples need no login. */
export const users: Sample = {
  async write(server) {
    for (const name of ['root', 'alice']) {
      await auth(server, 'user/add', { name, password: `password of ${name}` })
      await auth(server, 'role/add', { name })
      await auth(server, 'user/grant', { user: name, role: name })
    }
    const perm = { permType: 'READWRITE', key: base64('key/'), range_end: base64('key0') }
    await auth(server, 'role/grant', { name: 'alice', perm })
  },

  read: async (server) => [
    await auth(server, 'user/list', {}),
    await auth(server, 'user/get', { name: 'alice' }),
    await auth(server, 'role/get', { role: 'alice' }),
  ],

  async resume(server) {
    await auth(server, 'enable', {})
    await assert.rejects(auth(server, 'authenticate', { name: 'alice', password: 'wrong' }))
    const { token } = await auth(server, 'authenticate', { name: 'alice', password: 'password of alice' })
    const put = async (key: string): Promise<string> =>
      (await server.node.client.call('put', { key: bytes(key) }, undefined, { token: String(token) })).text
    assert.deepEqual([await put('key/1'), await put('other')], ['', 'etcdserver: permission denied'])
  },
}

/** Returns the response without its header. */
export async function auth(
  { node }: Server,
  path: string,
  request: object,
  token?: string,
): Promise<Record<string, unknown>> {
  const url = `http://${node.endpoint}/v3/auth/${path}`
  const headers = token === undefined ? {} : { authorization: token }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(request) })
  const { header: _, ...fields } = (await response.json()) as Record<string, unknown>
  assert.equal(response.status, 200, `${path}: ${JSON.stringify(fields)}`)
  return fields
}
