// A disk that hangs can occupy all threads of Node's pool. Then no file can be read, on any disk.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { createCertificate } from '../../src/base/platform/index.ts'
import { connect } from '../../src/index.ts'
import { bytes } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import {
  eventually,
  type ProcessNode,
  planCluster,
  runToEnd,
  smallFiles,
  temporaryDirectory,
} from './harness.ts'
import { serveAllProtocols } from './released.ts'

const hourMs = 3_600_000
const problem = /the disk does not answer/

test('a node whose threads all wait for the disk says so in its metrics, to doctor and in the console', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const [hung, healthy] = [cluster.node(0), cluster.node(1)]
  const securePort = await serveTls(t, hung)
  const stall = allowStall(t, hung)
  await cluster.start()
  await stall()
  await healthy.must('put', { key: bytes('key') })
  await eventually('a failing probe', async () => (await hung.http('/readyz/disk')).code === 503 || undefined)

  assert.match((await hung.http('/metrics')).text, /^quorate_ready\{check="disk"\} 0$/m)
  assert.match((await runToEnd(['doctor', `--endpoints=${healthy.endpoint}`])).stdout, problem)
  // On a busy machine, a member can miss the deadline of one report.
  await eventually('the problem in the console', async () => {
    assert.match((await healthy.http('/page/status', healthy.clientPort)).text, problem)
    return true
  })
  const socket = connectTls({ host: '127.0.0.1', port: securePort, rejectUnauthorized: false })
  t.after(() => socket.destroy())
  await once(socket, 'secureConnect', { signal: AbortSignal.timeout(10_000) })
})

test('a single node whose threads all wait for the disk serves the metrics of its jobs', async (t) => {
  if (isLeftOut(t)) return
  const node = (await planCluster(t, 1, smallFiles)).node(0)
  await serveAllProtocols(node)
  const stall = allowStall(t, node)
  await node.startReady()
  const client = connect(node.endpoint)
  for (let i = 0; i < 20; i++) await client.jobs('mails').add('x'.repeat(200_000), { delayMs: hourMs })
  await client.close()
  await node.end('SIGTERM')
  await node.startReady()
  await eventually('a leader of the queue', async () => {
    assert.match((await node.http('/metrics')).text, /^quorate_jobs_overdue\{queue="mails"\} 0$/m)
    return true
  })
  await stall()

  const { text } = await node.http('/metrics')
  assert.match(text, /^quorate_jobs_delayed\{queue="mails"\} 20$/m)
})

/** Resolves with the port. The node checks the files of its certificate for a renewal. */
async function serveTls(t: TestContext, node: ProcessNode): Promise<number> {
  const directory = temporaryDirectory(t)
  const [certificateFile, keyFile] = [join(directory, 'node.crt'), join(directory, 'node.key')]
  const { certificate, key } = createCertificate({
    name: node.name,
    hosts: [node.host],
    use: 'server',
    validFrom: new Date(Date.now() - hourMs),
    validUntil: new Date(Date.now() + hourMs),
  })
  writeFileSync(certificateFile, certificate)
  writeFileSync(keyFile, key)
  const [port = 0] = await freePorts(1)
  node.secureEndpoint = `${node.host}:${port}`
  node.flags = [...node.flags, `--cert-file=${certificateFile}`, `--key-file=${keyFile}`]
  return port
}

/** Call it before the start. Returns the function that stalls the thread pool of the node. */
function allowStall(t: TestContext, node: ProcessNode): () => Promise<void> {
  const pipe = join(temporaryDirectory(t), 'pipe')
  execFileSync('mkfifo', [pipe])
  node.environment = {
    ...node.environment,
    NODE_OPTIONS: `--import=${import.meta.resolve('./stall-thread-pool.ts')}`,
    TEST_PIPE: pipe,
  }
  return async () => {
    process.kill(node.servingPid(), 'SIGUSR2')
    await node.program.printed('the pool is stalled')
  }
}
