// examples/worker.py on three nodes, while each of them hangs or is killed, and while workers are killed.
//   node --test --test-force-exit test/clients/python-worker.ts
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import test from 'node:test'
import { startJobNodes } from '../../bench/compare/servers.ts'
import { connect } from '../../src/index.ts'
import { command } from '../support/program.ts'

test('a worker in Python runs the jobs of a Node program through faults', { timeout: 300_000 }, async (t) => {
  const cluster = await startJobNodes(command)
  const client = connect(cluster.endpoints)
  t.after(() => client.close().finally(() => cluster.stop()))
  const startWorker = (): ChildProcess => {
    const env = { ...process.env, QUORATE_ENDPOINTS: cluster.endpoints.join(',') }
    const worker = spawn('python3', ['examples/worker.py'], { env, stdio: 'inherit' })
    t.after(() => worker.kill('SIGKILL'))
    return worker
  }
  const words = client.jobs<{ text?: string }, { words: number }>('words', { results: true })
  const count = async (fault?: () => unknown): Promise<void> => {
    const added = await words.addAll(
      Array.from({ length: 100 }, (_, at) => ({ data: { text: 'wörd '.repeat(at) } })),
    )
    const results = Promise.all(added.map(({ id }) => words.result(id)))
    await fault?.()
    assert.deepEqual(
      await results,
      added.map((_, at) => ({ words: at })),
    )
  }

  const first = startWorker()
  await count()
  const { id } = await words.add({}, { attempts: 2, backoffMs: 1 })
  await assert.rejects(words.result(id), { code: 'job-failed', message: /KeyError/ })

  for (const node of cluster.nodes) {
    await count(() => node.end('SIGKILL'))
    await node.startReady()
  }
  for (const node of cluster.nodes) {
    await count(() => process.kill(node.pid, 'SIGSTOP'))
    process.kill(node.pid, 'SIGCONT')
  }

  await count(() => {
    first.kill('SIGKILL')
    startWorker()
  })
})

test('a worker in Python goes on after a response that is cut short', async (t) => {
  const beginnings = ['', '{"res']
  const survived = Promise.withResolvers<void>()
  const server = createServer((request, response) => {
    const beginning = beginnings.shift()
    if (beginning === undefined) return survived.resolve()
    request.resume().on('end', () => {
      response.writeHead(200, { 'content-length': 100 }).flushHeaders()
      request.socket.end(beginning)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const env = { ...process.env, QUORATE_ENDPOINTS: `127.0.0.1:${(server.address() as AddressInfo).port}` }
  const worker = spawn('python3', ['examples/worker.py'], { env, stdio: 'inherit' })
  t.after(() => {
    worker.kill('SIGKILL')
    server.close()
  })
  worker.on('exit', (code) => survived.reject(new Error(`the worker has ended with ${code}`)))
  await survived.promise
})
