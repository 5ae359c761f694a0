// The client of the package against clusters of three: Quorate, the etcd of this machine, and a newer one if ETCD_NEWER names it.
//   node --test --test-force-exit test/clients/client.ts
import assert from 'node:assert/strict'
import test, { after, describe, type TestContext } from 'node:test'
import { connect } from '../../src/sdk/client/index.ts'
import type { Client } from '../../src/sdk/recipes/index.ts'
import { type ProcessCluster, startCluster } from '../processes/harness.ts'
import { storeClaims } from '../support/key-store-claims.ts'
import { program } from '../support/program.ts'

const commands: Record<string, string | undefined> = {
  quorate: `${process.execPath} ${program} --listen-kafka-urls=`,
  etcd: 'etcd',
  'newer etcd': process.env.ETCD_NEWER,
}
const clients: Client[] = []
const clusters: ProcessCluster[] = []
after(async () => {
  await Promise.all(clients.map((client) => client.close()))
  await Promise.all(clusters.map((cluster) => cluster.stop()))
})

function open(...given: Parameters<typeof connect>): Client {
  const client = connect(...given)
  clients.push(client)
  return client
}

/** Calls a method for administrators through the JSON gateway, which both servers have. */
async function administer(
  cluster: ProcessCluster,
  method: string,
  request: object,
  token = '',
): Promise<string> {
  const response = await fetch(`http://${cluster.endpoints[0]}/v3/auth/${method}`, {
    method: 'POST',
    headers: token === '' ? {} : { authorization: token },
    body: JSON.stringify(request),
  })
  const body = (await response.json()) as { token?: string }
  assert.ok(response.ok, `${method}: ${JSON.stringify(body)}`)
  return body.token ?? ''
}

// Most of the time they wait for elections.
describe('the client', { concurrency: true }, () => {
  for (const [name, command] of Object.entries(commands)) {
    if (command !== undefined) test(`has the calls of an embedded node at ${name}`, (t) => use(t, command))
  }
})

async function use(t: TestContext, command: string): Promise<void> {
  const cluster = await startCluster(command, { label: 'client', size: 3 })
  clusters.push(cluster)
  const client = open(cluster.endpoints)
  for (const [i, { claim, run }] of storeClaims.entries()) await t.test(claim, () => run(client, `/${i}/`))

  await t.test('a transaction whose records cannot be appended changes nothing', async () => {
    const success = [{ kind: 'put', key: '/order', value: 'x' }] as const
    const code = command === commands.quorate ? 'topic-not-found' : 'unimplemented'
    await assert.rejects(client.transaction({ success, records: [{ topic: 'orders' }] }), { code })
    assert.equal(await client.get('/order'), undefined)
  })

  await t.test('users log in, and stay so while permissions change', async () => {
    await administer(cluster, 'user/add', { name: 'root', password: 'r' })
    await administer(cluster, 'user/grant', { user: 'root', role: 'root' })
    await administer(cluster, 'user/add', { name: 'ann', password: 'a' })
    const access = {
      name: 'reader',
      perm: { permType: 'READWRITE', key: btoa('/a'), range_end: btoa('/b') },
    }
    await administer(cluster, 'role/add', { name: 'reader' })
    await administer(cluster, 'role/grant', access)
    const ann = open(cluster.endpoints, { user: 'ann', password: 'a' })
    await ann.put('/a/1', 'x')
    await administer(cluster, 'enable', {})
    await assert.rejects(ann.put('/a/1', 'x'), { code: 'permission-denied' })
    await assert.rejects(ann.watch('/a/1').next(), { code: 'permission-denied' })
    const token = await administer(cluster, 'authenticate', { name: 'root', password: 'r' })
    await administer(cluster, 'user/grant', { user: 'ann', role: 'reader' }, token)
    // A write waits until the member of the client knows the permission. A watch is refused by what the member knows, as at etcd.
    await ann.put('/a/1', 'x')
    const events = ann.watch('/a/1')
    await ann.put('/a/1', 'x')
    assert.equal((await events.next()).value?.kind, 'put')
    await assert.rejects(open(cluster.endpoints, { user: 'ann', password: 'b' }).get('/a'), {
      code: 'auth-failed',
    })
    await assert.rejects(client.get('/a'), { code: 'user-name-empty' })
    await administer(cluster, 'disable', {}, token)
    assert.ok(await ann.get('/a/1'))
  })

  await t.test('when members are killed one after the other, nothing is lost and no read fails', async () => {
    const events = client.watch('/count')
    let acknowledged = 0
    const write = async (last: number): Promise<void> => {
      while (acknowledged < last) {
        const written = client.put('/count', String(acknowledged + 1))
        const isDone = await written.then(
          () => true,
          (error) => assert.equal(error.code, 'outcome-unknown'),
        )
        if (isDone) acknowledged++
      }
    }
    await write(20)
    for (const node of cluster.nodes) {
      await node.end('SIGKILL')
      await Promise.all([write(acknowledged + 20), client.get('/count'), client.list('/')])
      node.start()
      await cluster.ready()
    }
    let seen = 0
    for await (const { pair } of events) {
      const count = Number(new TextDecoder().decode(pair.value))
      assert.ok(count === seen || count === seen + 1, `${count} after ${seen}`)
      seen = count
      if (seen === acknowledged) break
    }
  })
}
