// `quorate log` at real processes: elections, a member that dies, users, and a server without such a call.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import test from 'node:test'
import { SilentProxy } from '../support/silent-proxy.ts'
import { isLeftOut } from '../support/slow.ts'
import { planCluster, runToEnd, startProgram } from './harness.ts'

test('who follows the log sees each entry once, and who is elected, also when the leader dies', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  await cluster.start()
  const leader = await cluster.leader()
  const others = await cluster.followers()
  const endpoints = [leader, ...others].map(({ endpoint }) => endpoint).join()
  const environment = { QUORATE_ENDPOINTS: endpoints }
  const put = async (key: string): Promise<void> => {
    const { code, stderr } = await runToEnd(['put', key, 'x'], environment)
    assert.equal(code, 0, stderr)
  }
  await put('first')
  const follower = startProgram(['log', '--follow', '--json', '-n', '1'], environment)
  t.after(() => follower.send('SIGKILL'))
  await follower.printed(`"name":"${leader.name}"`)
  await follower.printed('"key":"first"')
  await leader.end('SIGKILL')
  await put('second')
  await follower.printed('"key":"second"')
  follower.send('SIGINT')
  assert.equal((await follower.ended()).code, 0)

  const lines = follower.stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  const leaders = lines.filter(({ kind, name }) => kind === 'leader' && name !== undefined)
  assert.equal(leaders.length, 2)
  assert.ok(leaders[1].term > leaders[0].term && leaders[1].name !== leader.name)
  const entries = lines.filter(({ kind }) => kind !== 'leader')
  assert.deepEqual(
    entries.map(({ index }) => index - entries[0].index),
    [...entries.keys()],
  )
  assert.ok(entries.every(({ committed }) => committed))

  // The files of the member that died have the same entries.
  const first = entries[0].index
  const stopped = await runToEnd(['log', leader.directory, '--json', '--from', String(first), '-n', '1'])
  const { applied: _, committed: __, ...entry } = entries[0]
  assert.deepEqual(
    { ...JSON.parse(stopped.stdout), committed: undefined },
    { ...entry, committed: undefined },
  )
  const [running] = others
  assert.match((await runToEnd(['log', String(running?.directory)])).stderr, /is in use by process/)
})

test('who follows the log goes on with another member when one falls silent', async (t) => {
  if (isLeftOut(t)) return
  const { nodes } = await planCluster(t, 1)
  const [node] = nodes
  assert.ok(node)
  await node.startReady()
  const proxy = await SilentProxy.open(node.endpoint)
  t.after(() => proxy.close())
  const endpoints = `${proxy.endpoint},${node.endpoint}`
  const follower = startProgram(['log', '--follow', '--timeout', '1', '--endpoints', endpoints])
  t.after(() => follower.send('SIGKILL'))
  await follower.printed('leads in term')
  // Meanwhile the call that waits for the next entry gets older than the timeout of one second.
  for (let i = 0; i < 4; i++) await runToEnd(['get', '--prefix', 'none', '--endpoints', node.endpoint])
  proxy.fallSilent()
  await runToEnd(['put', 'after', 'x', '--endpoints', node.endpoint])
  await follower.printed('after')
})

test('keys are text for the terminal, only administrators may read them, and etcd is named as the cause', async (t) => {
  if (isLeftOut(t)) return
  // What etcd answers to an unknown call.
  const etcd = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'application/grpc', 'grpc-status': '12' }).end()
  }).listen(0, '127.0.0.1')
  t.after(() => etcd.close())
  await once(etcd, 'listening')
  const unknown = await runToEnd(['log', '--endpoints', `127.0.0.1:${(etcd.address() as AddressInfo).port}`])
  assert.equal(unknown.code, 1)
  assert.match(unknown.stderr, /cannot show its log: it is etcd/)

  const { nodes } = await planCluster(t, 1)
  const [node] = nodes
  assert.ok(node)
  await node.startReady()
  const environment = { QUORATE_ENDPOINTS: node.endpoint }
  await runToEnd(['put', 'red\u001b[31m', 'two\nlines\u0007'], environment)
  const { stdout } = await runToEnd(['log', '-n', '1', '--values'], environment)
  assert.match(stdout, /red\\u\{1b\}\[31m = two\\nlines\\u\{7\}\n$/, 'no value can change the terminal')
  const http = async (path: string, body: object): Promise<void> => {
    const answer = await fetch(`http://${node.endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    const text = await answer.text()
    assert.ok(answer.ok, text)
  }
  await http('kv/deleterange', { key: 'YQ==', range_end: 'YQA=' })
  assert.match((await runToEnd(['log', '-n', '1'], environment)).stdout, / a to a\\u\{0\}\n$/)
  for (let i = 0; i < 11; i++) {
    await Promise.all(Array.from({ length: 100 }, () => http('kv/put', { key: 'YQ==' })))
  }
  const many = await runToEnd(['log', '-n', '1050', '--json'], environment)
  assert.equal(many.stdout.match(/"kind":"put"/g)?.length, 1_050, 'more entries than one answer has')

  for (const name of ['root', 'alice']) await http('auth/user/add', { name, password: name })
  await http('auth/user/grant', { user: 'root', role: 'root' })
  await http('auth/enable', {})
  const log = (user: string) =>
    runToEnd(
      ['log', '--endpoints', node.endpoint],
      user === '' ? {} : { QUORATE_USER: user, QUORATE_PASSWORD: user },
    )
  assert.match((await log('')).stderr, /user name is empty/)
  assert.match((await log('alice')).stderr, /permission denied/)
  assert.match((await log('root')).stdout, /catalog .* access/)
})
